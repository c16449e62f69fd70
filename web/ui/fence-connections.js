// How the Fencing tabs show what is known about the connection of a node to a fence device.
{
    const { badge, format, html } = PVEHAGo;

    const states = {
        working: ['good', 'Working'],
        failing: ['warning', 'Failing'],
        suspended: ['critical', 'Suspended'],
        unusable: ['warning', 'Unusable'],
        unchecked: ['unknown', 'Not checked'],
    };

    const levelAndLabel = ({ state }) => states[state] ?? ['unknown', format.label(state)];

    const state = (connection) => {
        const hint = connection.checked && `Last asked at ${format.time(connection.checked)}`;
        return html`<span title="${hint}">${badge(...levelAndLabel(connection))}</span>`;
    };

    const wiring = ({ proven, trusted, trusted_by: trustedBy, last_resort: isLastResort }) => {
        if (proven) {
            return badge('good', format.date(proven));
        }
        if (trusted) {
            return html`<span title="By ${trustedBy} on ${format.date(trusted)}">${badge('good', 'Trusted')}</span>`;
        }
        if (isLastResort) {
            const hint = 'It is used only where self-fencing cannot recover the guests. Run a drill.';
            return html`<span title="${hint}">${badge('warning', 'Not proven')}</span>`;
        }
        return badge('off', 'Not proven');
    };

    const wiringInWords = ({ proven, trusted, last_resort: isLastResort }) => {
        if (proven) {
            return 'proven';
        }
        if (trusted) {
            return 'trusted';
        }
        return isLastResort ? 'not proven: last resort only' : 'not proven';
    };

    // A suspension has a notice with its reason.
    const fault = ({ device, state: current, reason, failing_on: failingOn = [] }) => {
        if (!reason || current === 'suspended') {
            return undefined;
        }
        const from = failingOn.length > 0 ? ` from ${format.some(failingOn)}` : '';
        return badge('warning', `${device} does not work${from}. ${format.prose(reason)}`);
    };

    PVEHAGo.fenceConnection = { state, wiring, wiringInWords, fault };
}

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

    const wiring = ({ proven }) => (proven ? badge('good', format.date(proven)) : badge('off', 'Not proven'));

    // A suspension has a notice with its reason.
    const fault = ({ device, state: current, reason, failing_on: failingOn = [] }) => {
        if (!reason || current === 'suspended') {
            return undefined;
        }
        const from = failingOn.length > 0 ? ` from ${format.some(failingOn)}` : '';
        return badge('warning', `${device} does not work${from}. ${format.prose(reason)}`);
    };

    PVEHAGo.fenceConnection = { state, wiring, fault };
}

// Turns the remedies of `ha-manager` into buttons.
//
// A remedy comes with `actions`, one for each command that the web interface can replace, and with its text in `parts`.
// Where the user may use a replacement, the part for that command names it instead.
{
    const { backend, confirmNodeIsOff, format, mayChange, permits } = PVEHAGo;

    const panelNames = {
        ha: 'Datacenter > HA',
        'ha-rules': 'HA > Affinity Rules',
        'ha-fencing': 'HA > Fencing',
        'hago-health': 'HA > Health',
        'hago-history': 'HA > History',
        'hago-maintenance': 'HA > Maintenance',
        'hago-policies': 'HA > Policies',
    };

    // Returns the action of a notice that opens a panel.
    const panelAction = (panel) => ({
        label: `Open ${panelNames[panel].split(' > ').at(-1)}`,
        handler: () => PVEHAGo.openPanel(panel),
        panel,
    });

    // Each of these returns what replaces a command: the verb for "run", its name in the text, and its action.
    const button = (label, handler) => ({ verb: 'click', name: `"${label}"`, action: { label, handler } });
    const panel = (id) => ({ verb: 'use', name: panelNames[id], action: panelAction(id) });
    const buttonIn = (id, label, here) => ({
        verb: 'click',
        name: id === here ? `"${label}"` : `"${label}" in ${panelNames[id]}`,
        action: panelAction(id),
    });

    const fencingTab = (title) => ({ ...panel('ha-fencing'), name: `${panelNames['ha-fencing']} > ${title}` });

    const fenceOption = ({ option, value }) => {
        const tab = fencingTab('Options');
        return { ...tab, verb: 'set', name: `${option} to "${value}" in ${tab.name}` };
    };

    // Only a finding says what is to be accepted. Other remedies lead to the list of findings.
    const acceptance = ({ source, onDone, here }) => {
        if (!source.subjects || source.accepted) {
            return buttonIn('hago-health', 'Accept risk', here);
        }
        const { label, handler } = PVEHAGo.acceptAction(source, onDone);
        return button(label, handler);
    };

    // Proxmox VE 8 has no such button.
    const hasArmButton = () =>
        Ext.Array.from(Ext.ClassManager.get('PVE.ha.Status')?.prototype.tbar).some(
            ({ text }) => text === gettext('Arm HA'),
        );

    const hasPanels = backend === 'pve-ha-go';
    const mayDrain = () => permits(PVEHAGo.drainPrivileges);
    const mayReboot = () => permits(PVEHAGo.rebootPrivileges);

    // The replacements by action. They return false if the user cannot use them.
    const replacements = {
        confirm: ({ node, onDone }) =>
            mayChange() && button(`Confirm ${node} is off`, () => confirmNodeIsOff(node, onDone)),
        arm: ({ here }) => mayChange() && hasArmButton() && buttonIn('ha', gettext('Arm HA'), here),
        'start-cluster': ({ onDone }) => mayChange() && button('Start cluster', () => PVEHAGo.startCluster(onDone)),
        'end-maintenance': ({ node, onDone }) =>
            mayChange() && button(`End maintenance of ${node}`, () => PVEHAGo.endMaintenance(node, onDone)),
        resume: ({ node, here }) => (node ? mayDrain() : mayReboot()) && buttonIn('hago-maintenance', 'Resume', here),
        'cancel-reboot': ({ here }) => mayDrain() && buttonIn('hago-maintenance', 'Cancel', here),
        'return-node': ({ here }) => mayDrain() && buttonIn('hago-maintenance', 'Return', here),
        'drain-node': ({ node, onDone }) =>
            mayDrain() && button(`Drain ${node}`, () => PVEHAGo.drainNode(node, onDone)),
        'halt-reboot': ({ here }) => mayDrain() && buttonIn('hago-maintenance', 'Halt', here),
        'forget-run': ({ here }) => mayDrain() && buttonIn('hago-maintenance', 'Forget', here),
        'accept-risk': (context) => mayChange() && acceptance(context),
        'edit-resource': ({ here }) => mayChange() && buttonIn('ha', gettext('Edit'), here),
        'remove-resource': ({ here }) => mayChange() && buttonIn('ha', gettext('Remove'), here),
        'edit-policies': () => mayChange() && panel('hago-policies'),
        'edit-rules': () => mayChange() && panel('ha-rules'),
        'edit-fence-devices': () => permits('root') && fencingTab('Devices'),
        'edit-fence-options': (setting) => permits(['Sys.Modify']) && fenceOption(setting),
        'test-fencing': () =>
            mayChange() && { ...fencingTab('Devices'), verb: 'click', name: `"Test" in ${fencingTab('Devices').name}` },
        'clear-fence-device': ({ device, onDone }) =>
            permits('root') && button(`Clear ${device}`, () => PVEHAGo.clearFenceDevice(device, onDone)),
        'fence-drill': ({ here }) => mayReboot() && buttonIn('ha-fencing', 'Drill', here),
        'choose-watchdog-profile': ({ onDone }) =>
            hasPanels && permits(['Sys.Modify']) && button('Watchdog profile', () => PVEHAGo.watchdogProfile(onDone)),
        explain: ({ sid }) => ({ verb: 'open', name: `the HA tab of ${sid ?? 'the guest'}` }),
        'show-fencing': () => hasPanels && panel('ha-fencing'),
        'show-history': () => panel('hago-history'),
        'show-run': () => panel('hago-maintenance'),
        'show-losses': () => panel('hago-health'),
        'show-maintenance': () => panel('hago-maintenance'),
    };

    const textOfPart = (part, replacement) => {
        if (!replacement) {
            return part.text;
        }
        const verb = part.verb === 'Run' ? Ext.String.capitalize(replacement.verb) : replacement.verb;
        return part.verb ? `${verb} ${replacement.name}` : replacement.name;
    };

    // Returns `text` and the `actions` of a notice, for anything that has a `remedy` or an `advice`. `onDone` is
    // called after a button has made its change. `here` is the ID of the panel that shows it, which gets no button.
    const remedy = (source, onDone, here) => {
        const replacementOf = ({ action: kind, ...named }) =>
            Object.hasOwn(replacements, kind) && replacements[kind]({ ...named, source, onDone, here });
        const byCommand = new Map((source.actions ?? []).map((action) => [action.command, replacementOf(action)]));
        const parts = source.parts ?? [{ text: source.remedy || source.advice || '' }];
        const text = parts.map((part) => textOfPart(part, byCommand.get(part.command))).join('');

        const leadsHere = (action) => here !== undefined && action.panel === here;
        const actions = [...byCommand.values()]
            .map(({ action }) => action)
            .filter((action) => action && !leadsHere(action));
        const byLabel = new Map(actions.map((action) => [action.label, action]));
        return { text: format.prose(text), actions: [...byLabel.values()] };
    };

    Object.assign(PVEHAGo, { panelAction, remedy });
}

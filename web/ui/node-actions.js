// What can be done with one node, for the Maintenance panel and for the HA tab of a node.
{
    const { allNodes, badge, drainNode, drainPrivileges, format, paragraph, request, returnNode, taskDialog } = PVEHAGo;

    const maintenancePath = (node) => `maintenance/${encodeURIComponent(node)}`;

    const maintenancePreview = (node) => ({
        xtype: 'hagoPrediction',
        heading: `Maintenance of ${node}`,
        help: 'tasks/maintenance.md#empty-a-node',
        previewParams: { maintenance: node },
    });

    const previewReboot = (node) =>
        Ext.widget('hagoPrediction', {
            heading: `Reboot of ${node} without a drain`,
            help: 'tasks/maintenance.md#reboot-a-node',
            previewParams: { reboot: node },
        });

    const startMaintenance = (node, onDone) =>
        taskDialog(onDone, {
            ...maintenancePreview(node),
            submitText: 'Start maintenance',
            submit: () => request('POST', maintenancePath(node)),
        });

    const endMaintenance = (node, onDone) =>
        Ext.widget('hagoDialog', {
            heading: `End maintenance of ${node}`,
            submitText: 'End maintenance',
            help: 'tasks/maintenance.md#empty-a-node',
            fields: [paragraph(`The guests that have left ${node} will move back. This restarts containers.`)],
            submit: () => request('DELETE', maintenancePath(node)),
            onDone,
        });

    const hasMoved = (service) => Boolean(service.maintenance_node) && service.node !== service.maintenance_node;

    // A frozen or failed guest does not count as active, but it may still be running.
    const mayRun = (service) => Boolean(service.crm_state) && service.crm_state !== 'stopped';

    // Returns an object for each node. The master does not know the nodes before the first resource is added, but they
    // can be drained.
    const nodeRows = ({ nodes, services, drain, cluster }) => {
        const reports = new Map(nodes.map((report) => [report.node, report]));
        const names = nodes.length > 0 ? [...reports.keys()] : allNodes().sort(format.compare);
        return names.map((node) => {
            const report = reports.get(node) ?? {};
            const present = services.filter((service) => service.node === node && mayRun(service));
            return {
                node,
                state: report.state,
                online: report.online,
                requested: report.maintenance_requested,
                queued: report.maintenance_request_queued,
                inMaintenance: Boolean(report.maintenance_requested) || report.state === 'maintenance',
                present: present.length,
                moving: present.filter(({ target }) => target).length,
                moved: services.filter((service) => service.maintenance_node === node && hasMoved(service)).length,
                run: drain?.node === node ? drain : undefined,
                isShutDown: Boolean(cluster?.may_switch_off),
                isAnyRun: Boolean(drain),
            };
        });
    };

    const phaseLabels = {
        check: 'Being checked',
        drain: 'Being drained',
        verify: 'Being checked',
        reboot: 'Rebooting',
        return: 'Returning',
    };

    const runState = ({ state, phase, paused }) => {
        if (state === 'running') {
            return badge('busy', phaseLabels[phase] ?? format.label(phase));
        }
        return badge(state === 'drained' || paused ? 'note' : 'critical', format.label(state));
    };

    const absences = { fence: 'Being fenced', gone: 'Removed' };

    // Whether a node is online is not known before HA is active. A plan then finds out.
    const isUp = ({ online }) => online !== false;

    const nodeState = (row) => {
        const isExpectedOff = row.run?.state === 'drained' || (row.inMaintenance && !row.run);
        if (!isUp(row) && isExpectedOff) {
            return badge('off', row.run ? 'Drained, offline' : 'In maintenance, offline');
        }
        if (!isUp(row) && row.isShutDown) {
            return badge('off', 'Offline');
        }
        if (row.run) {
            return runState(row.run);
        }
        if (row.queued) {
            return badge('busy', 'Request queued');
        }
        if (!row.state) {
            return badge('off', 'HA not active');
        }
        if (row.inMaintenance && ['online', 'maintenance'].includes(row.state)) {
            const isSettled = row.state === 'maintenance' && row.moving === 0;
            return isSettled ? badge('note', 'In maintenance') : badge('busy', 'Moving guests away');
        }
        if (row.state === 'online' && isUp(row)) {
            return badge('good', 'Online');
        }
        return badge('critical', absences[row.state] ?? 'Offline');
    };

    const isOnlyInMaintenance = (row) => (row.requested || row.queued) && !row.run;

    const secondaryActions = (onDone) => [
        {
            text: 'Start maintenance',
            iconCls: 'fa fa-wrench',
            tooltip: 'Move only the HA guests away',
            changes: true,
            enabledFor: (row) => row.state === 'online' && !row.requested && !row.run,
            onRow: ({ node }) => startMaintenance(node, onDone),
        },
        {
            text: 'End maintenance',
            changes: true,
            enabledFor: isOnlyInMaintenance,
            onRow: ({ node }) => endMaintenance(node, onDone),
        },
        '-',
        { text: 'Preview a maintenance', onRow: ({ node }) => Ext.widget(maintenancePreview(node)) },
        { text: 'Preview a reboot', iconCls: 'fa fa-undo', onRow: ({ node }) => previewReboot(node) },
        '-',
        {
            text: 'Fence drill',
            iconCls: 'fa fa-plug',
            changes: PVEHAGo.rebootPrivileges,
            onRow: ({ node }) => PVEHAGo.fenceDrill(node, onDone),
        },
        {
            text: 'Watchdog drill',
            iconCls: 'fa fa-bolt',
            changes: ['Sys.Console', 'Sys.PowerMgmt'],
            onRow: ({ node }) => PVEHAGo.watchdogDrill(node),
        },
    ];

    // The buttons for a row of `nodeRows`. `onDone` is called after each change.
    const nodeButtons = (onDone) => [
        {
            text: 'Drain',
            iconCls: 'fa fa-sign-out',
            tooltip: 'Move all guests away, in HA or not, and check that the node may be switched off',
            isDefault: true,
            changes: drainPrivileges,
            enabledFor: (row) => isUp(row) && (!row.isAnyRun || row.run?.state === 'drained'),
            onRow: ({ node }) => drainNode(node, onDone),
        },
        {
            text: 'Return',
            iconCls: 'fa fa-sign-in',
            tooltip: 'End the drain or the maintenance, and bring the guests back',
            changes: drainPrivileges,
            enabledFor: (row) => row.run?.kind === 'drain' || isOnlyInMaintenance(row),
            onRow: ({ node, run }) => (run ? returnNode(run, onDone) : endMaintenance(node, onDone)),
        },
        { text: 'More', menu: secondaryActions(onDone) },
    ];

    Object.assign(PVEHAGo, { endMaintenance, hasMoved, isUp, nodeRows, nodeState, nodeButtons });
}

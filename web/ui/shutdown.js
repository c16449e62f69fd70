// The dialogs for `ha-manager cluster shutdown` and `cluster start`, and the notice about a cluster that is shut down.
{
    const { caution, fields, format, lines, mayChange, paragraph, request, taskDialog } = PVEHAGo;

    const shutdownPrivileges = ['Sys.Console', 'Sys.PowerMgmt'];

    const stopsGrid = () =>
        Ext.widget('hagoGrid', {
            itemId: 'stops',
            border: true,
            height: 220,
            whenEmpty: 'No guest would be stopped.',
            columns: [
                { text: 'Step', width: 60, cell: ({ step }) => step },
                { text: 'Guest', flex: 1, cell: ({ sid }) => format.guest(sid) },
                { text: 'Node', width: 120, cell: ({ node }) => node },
                { text: 'Stopped by force after', width: 170, cell: ({ timeout }) => `at most ${timeout} s` },
            ],
        });

    const notesOf = ({ notes, not_under_ha: outside }) => [
        ...notes,
        ...(outside.length > 0
            ? [`guests outside HA are left to the shutdown of their nodes: ${format.some(outside)}`]
            : []),
    ];

    const shutDownCluster = (onDone) => {
        const stops = stopsGrid();
        const dialog = taskDialog(onDone, {
            heading: 'Prepare a shutdown of the cluster',
            submitText: 'Stop all HA guests',
            help: 'tasks/shutdown.md',
            width: 700,
            fields: [
                caution('All HA guests are stopped, and those that are too slow are killed. HA is then disarmed.'),
                paragraph('The nodes stay up. When the task has ended, you can switch them off in any order.'),
                { ...fields.number('timeout', 'Time limit (s)', '300', [30, 86400]), checkChangeBuffer: 500 },
                fields.checkbox('start-at-boot', 'Start at boot', 'Start the guests once most nodes have booted again'),
                stops,
            ],
            previewPath: 'cluster/shutdown',
            previewParams() {
                return this.formPanel.isValid() ? this.parameters() : {};
            },
            showPreview(preview) {
                const notes = notesOf(preview).map((note) => format.prose(note));
                this.notices.setNotices('result', [notes.length > 0 && { level: 'note', text: lines(notes) }]);
                stops.setRows(preview.stops);
            },
            submit() {
                return request('POST', 'cluster/shutdown', this.parameters());
            },
        });
        dialog.fieldNamed('timeout').on('change', () => dialog.loadPreview());
    };

    const startCluster = (onDone) =>
        taskDialog(onDone, {
            heading: 'Start the cluster',
            submitText: 'Start cluster',
            help: 'tasks/shutdown.md#start-it-again',
            fields: [
                paragraph('HA waits for all nodes and their storage, is armed, and starts the guests in their order.'),
                fields.number('node-wait', 'Wait for nodes (s)', '300', [0, 86400]),
            ],
            submit() {
                return request('POST', 'cluster/start', this.parameters());
            },
        });

    const phases = {
        stopping: { level: 'busy', title: 'The cluster is being shut down.', canStart: true },
        off: { level: 'busy', title: 'The cluster is being shut down. A watchdog is still active.', canStart: true },
        waiting: { level: 'busy', title: 'The cluster is about to start.' },
        starting: { level: 'busy', title: 'The guests are being started in their order.' },
    };

    const headlineOf = ({ phase, by, since, may_switch_off: maySwitchOff }) => {
        if (!maySwitchOff) {
            return phases[phase] ?? { level: 'note', title: phase };
        }
        const user = by ? ` by ${by}` : '';
        const title = `Shut down${user} at ${format.time(since)}. The nodes can be switched off.`;
        return { level: 'warning', title, canStart: true };
    };

    // Returns the notice about a shutdown or a start of the cluster in a status, if there is one.
    const shutdownNotice = ({ cluster }, onDone) => {
        if (!cluster) {
            return undefined;
        }
        const { level, title, canStart } = headlineOf(cluster);
        const texts = [
            cluster.may_switch_off && 'HA is disarmed, and starts no guest until the cluster is started.',
            cluster.waiting_for && `It waits for ${cluster.waiting_for.join(', ')}.`,
            canStart && cluster.start_at_boot && 'It starts by itself after the next boot.',
        ];
        const actions =
            canStart && mayChange() ? [{ label: 'Start cluster', handler: () => startCluster(onDone) }] : [];
        return { level, title, text: texts.filter(Boolean).join(' '), actions };
    };

    Object.assign(PVEHAGo, { shutdownPrivileges, shutDownCluster, startCluster, shutdownNotice });
}

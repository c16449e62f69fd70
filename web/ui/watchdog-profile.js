// The dialog for `ha-manager watchdog profile`. Once the profile is stored, it offers the rolling reboot that applies it.
{
    const { badge, fields, format, lines, paragraph, permits, request, secondary } = PVEHAGo;

    const path = 'fence-config/watchdog-profile';

    const forecasts = {
        no: ['good', 'No reset'],
        possibly: ['warning', 'Might reset'],
        yes: ['critical', 'Would reset'],
    };

    const states = {
        applied: ['good', 'In use'],
        pending: ['note', 'At the next boot'],
        unable: ['warning', 'Cannot follow'],
    };

    const seconds = (value) => (value > 0 ? `${value} s` : 'Manual');

    const changeOf = ({ before, after }, key) => {
        if (!before) {
            return '-';
        }
        return before[key] === after[key] ? seconds(after[key]) : `${seconds(before[key])} → ${seconds(after[key])}`;
    };

    const failoverOf = (node) => {
        const hasFallback = node.after && node.after.fallback !== node.after.failover;
        const fallback = hasFallback && `${changeOf(node, 'fallback')} if devices fail`;
        return lines([changeOf(node, 'failover'), secondary(fallback)]);
    };

    const forecastOf = ({ forecast, observed }) =>
        lines([
            badge(...(forecasts[forecast] ?? ['unknown', 'None'])),
            secondary(observed > 0 && `${format.duration(observed)} observed`),
        ]);

    const stateOf = ({ state, overrides }) =>
        state === 'applied' && overrides
            ? badge('note', 'Own settings')
            : badge(...(states[state] ?? ['unknown', 'Unknown']));

    const notesOf = ({ why, overrides }) =>
        lines([
            format.prose(why),
            overrides && `Its own settings in /etc/default/pve-ha-manager take precedence: ${overrides.join(' ')}`,
        ]);

    const nodeGrid = () =>
        Ext.widget('hagoGrid', {
            itemId: 'profile-nodes',
            border: true,
            height: 240,
            margin: '0 0 10',
            notesOf,
            columns: [
                { text: 'Node', flex: 1, cell: ({ node }) => node },
                { text: 'Failover time', width: 170, cellWrap: true, cell: failoverOf },
                { text: 'Outage survived', width: 130, cell: (node) => changeOf(node, 'outage_survived') },
                { text: 'Forecast for "Fast"', width: 150, cell: forecastOf },
                { text: 'Profile', width: 150, cell: stateOf },
            ],
        });

    const offerReboot = ({ reboot }, onDone) => {
        onDone?.();
        if (reboot.length === 0) {
            return;
        }
        const reason =
            'The watchdog profile is stored. A node uses it from its next boot on, so you can also cancel this.';
        if (permits(PVEHAGo.rebootPrivileges)) {
            PVEHAGo.rebootCluster(reboot, onDone, reason);
            return;
        }
        Ext.widget('hagoDialog', {
            heading: 'Watchdog profile',
            fields: [paragraph(`The profile is stored. It applies from the next boot of ${reboot.join(', ')} on.`)],
        });
    };

    PVEHAGo.watchdogProfile = (onDone) => {
        const nodes = nodeGrid();
        let objections = []; // those that the dialog shows
        const dialog = Ext.widget('hagoDialog', {
            heading: 'Watchdog profile',
            submitText: 'Store',
            help: 'tasks/watchdog.md#shorten-the-timeouts',
            width: 760,
            defaultButton: null,
            fields: [
                paragraph(
                    'The fast profile halves the failover time. In exchange, a node is reset after a shorter outage of its ' +
                        'network or its system disk. The forecast says whether that would have happened so far.',
                ),
                fields.choice('profile', 'Profile', [
                    ['fast', 'Fast'],
                    ['default', 'Default'],
                ]),
                nodes,
                { ...fields.checkbox('accept', 'Objections', 'Accept them; the history records that'), hidden: true },
            ],
            previewPath: path,
            previewParams() {
                return { profile: this.valueOfField('profile') };
            },
            showPreview(plan) {
                ({ objections } = plan);
                nodes.setRows(plan.nodes);
                this.fieldNamed('accept').setValue(false);
                this.fieldNamed('accept').setVisible(objections.length > 0);
                this.notices.setNotices('result', [
                    plan.stored && { level: 'note', text: `The cluster has the ${plan.stored} profile.` },
                    objections.length > 0 && { level: 'warning', text: lines(objections.map(({ text }) => text)) },
                ]);
                return objections.length === 0;
            },
            submit() {
                const accept = objections.map(({ name }) => name).join(',');
                return request('PUT', path, PVEHAGo.parametersOf({ profile: this.valueOfField('profile'), accept }));
            },
            onDone: (plan) => offerReboot(plan, onDone),
        });
        dialog.fieldNamed('profile').on('change', () => {
            dialog.fieldNamed('accept').setValue(false);
            dialog.fieldNamed('accept').hide();
            dialog.loadPreview();
        });
        dialog.fieldNamed('accept').on('change', (_field, isAccepted) => {
            dialog.blocked = !isAccepted;
            dialog.updateSubmit();
        });
    };
}

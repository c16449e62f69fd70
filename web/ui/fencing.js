// Datacenter > HA > Fencing: how each node would be fenced and how soon. It replaces Proxmox's static page.
{
    const { badge, confirmNodeIsOff, encode, fenceConnection, format, lines, lossNotice, secondary } = PVEHAGo;

    const stateOf = (node) => {
        if (node.online) {
            return badge('good', 'Online');
        }
        return node.confirmed ? badge('off', 'Confirmed off') : badge(node.isShutDown ? 'off' : 'critical', 'Offline');
    };

    // The estimate holds for watchdog-protected guests. It must not suggest that waiting guests recover by themselves.
    const needsConfirmation = ({ waiting_for_proof: waiting, lost }) =>
        Boolean(waiting) || Boolean(lost?.outcomes.some(({ reason }) => reason === 'proof'));

    const meanings = {
        promise: 'Its watchdog resets it',
        lock: 'Its watchdog resets it',
        person: 'You switch it off',
    };

    const methodOf = (node) => {
        if (node.obstacle) {
            return 'None';
        }
        const method = needsConfirmation(node) ? 'person' : node.proof;
        return lines([format.fencingMethod(method), secondary(meanings[method])]);
    };

    const recoveryOf = ({ outcomes, needs_administrator: needsAdministrator }) => {
        if (needsAdministrator) {
            return 'Manual';
        }
        const { result, at } = outcomes[0];
        if (result === 'automatic') {
            return at ? `At about ${format.clock(at)}` : 'Under way';
        }
        return format.label(result === 'waits' ? 'waiting' : result);
    };

    const failoverOf = (node) => {
        if (node.proof === 'unknown') {
            return 'Unknown';
        }
        if (node.lost) {
            return recoveryOf(node.lost);
        }
        const hasNothingToRecover = node.isShutDown || !node.online;
        if (hasNothingToRecover && !needsConfirmation(node)) {
            return '-';
        }
        if (node.obstacle) {
            return badge('critical', 'No recovery');
        }
        if (needsConfirmation(node)) {
            return 'Manual';
        }
        const after = (seconds) => (seconds > 0 ? `${seconds} s` : 'Manual');
        const fallback = node.fallback_seconds !== node.seconds && `${after(node.fallback_seconds)} if devices fail`;
        return lines([after(node.seconds), secondary(fallback)]);
    };

    const guestList = (sids) => format.some(sids.map(format.guest));

    const devicesOf = ({ connections }) => {
        const nameOf = (connection) => secondary(`${connection.device}, ${fenceConnection.wiringInWords(connection)}`);
        const describe = (connection) => [fenceConnection.state(connection), nameOf(connection)];
        return connections.length > 0 ? lines(connections.flatMap(describe)) : '-';
    };

    const watchdogOf = ({ online, obstacle, promise }) => (online && !obstacle && promise > 0 ? `${promise} s` : '-');

    const rowsOf = ({ nodes, connections = [] }, isShutDown) =>
        nodes.map((row) => ({ ...row, isShutDown, connections: connections.filter(({ node }) => node === row.node) }));

    // The notice of a lost node has its progress and its remedy.
    const detailsOf = ({ step, confirmed, last, lost, obstacle, ...node }) => {
        const waiting = node.waiting_for_proof ?? [];
        const unprotected = (node.unguarded ?? []).filter((sid) => !waiting.includes(sid));
        return lines([
            obstacle && node.online && !node.isShutDown && format.prose(obstacle.text),
            waiting.length > 0 && badge('critical', `Waiting for a confirmation: ${guestList(waiting)}`),
            !lost && !confirmed && waiting.length === 0 && step && badge('note', format.capitalized(step)),
            !obstacle && unprotected.length > 0 && badge('warning', `No watchdog protects ${guestList(unprotected)}`),
            ...node.connections.map(fenceConnection.fault),
            confirmed && `Confirmed by ${format.confirmer(confirmed.by)} at ${format.time(confirmed.time)}`,
            last && `Last result of ${last.device}: ${last.step}, at ${format.time(last.time)}`,
            last?.error && badge('warning', last.error),
        ]);
    };

    const legend = 'The failover time lasts from the failure of a node until its guests are started elsewhere';

    Ext.define('PVEHAGo.Fencing', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoFencing',

        // The progress of a failover is measured by the time in the status.
        statusInterval: 5,

        build: function () {
            const nodes = Ext.widget('hagoGrid', {
                itemId: 'nodes',
                flex: 1,
                whenEmpty: 'This node is not part of a cluster.',
                keyOf: ({ node }) => node,
                notesOf: detailsOf,
                tbar: [
                    {
                        text: 'Confirm node is off',
                        iconCls: 'fa fa-power-off',
                        changes: true,
                        enabledFor: ({ online }) => !online && this.status?.quorate !== false,
                        onRow: ({ node }) => confirmNodeIsOff(node, () => this.reload()),
                    },
                    {
                        text: 'Drill',
                        iconCls: 'fa fa-plug',
                        tooltip: 'Prove that the fence device of a drained node is wired to it',
                        changes: PVEHAGo.rebootPrivileges,
                        enabledFor: ({ connections }) => connections.length > 0,
                        onRow: ({ node }) => PVEHAGo.fenceDrill(node, () => this.reload()),
                    },
                    {
                        text: 'Watchdog profile',
                        iconCls: 'fa fa-tachometer',
                        tooltip: 'Choose between a fast failover and long timeouts',
                        changes: ['Sys.Modify'],
                        handler: () => PVEHAGo.watchdogProfile(() => this.reload()),
                    },
                    '->',
                    { xtype: 'tbtext', itemId: 'mode' },
                ],
                columns: [
                    { text: 'Node', width: 90, cell: ({ node }) => node, sortBy: ({ node }) => node },
                    { text: 'Status', width: 125, cell: stateOf },
                    { text: 'Method', width: 160, cellWrap: true, cell: methodOf },
                    { text: 'Failover time', width: 150, cellWrap: true, cell: failoverOf },
                    {
                        text: 'Watchdog',
                        tooltip: 'If the node is cut off, its watchdog resets it within this time',
                        width: 90,
                        cell: watchdogOf,
                    },
                    { text: 'Devices', flex: 1, cellWrap: true, cell: devicesOf },
                ],
            });
            const notes = Ext.widget('hagoNotices');
            this.addSource({
                path: 'fence',
                subject: 'the fencing status',
                interval: 5,
                grids: [nodes],
                onData: (report) => {
                    nodes.down('#mode').setHtml(encode(`Fencing mode: ${report.mode}`));
                    this.report = report;
                    this.showReport();
                    const text = lines([legend, ...report.notes].map(format.prose));
                    notes.setNotices('notes', [{ level: 'note', text }]);
                },
            });
            return [nodes, notes];
        },

        onStatus: function () {
            this.showReport();
        },

        showReport: function () {
            if (!this.report) {
                return;
            }
            const status = this.status ?? {};
            const nodes = rowsOf(this.report, Boolean(status.cluster?.may_switch_off));
            this.down('#nodes').setRows(nodes);
            const context = { now: status.time, onDone: () => this.reload(), here: 'ha-fencing' };
            const losses = nodes.filter(({ lost }) => lost).map(({ lost }) => lossNotice(lost, context));
            this.notices.setNotices('status', [
                ...losses,
                ...PVEHAGo.suspensionNotices(status, context),
                PVEHAGo.shutdownNotice(status, context.onDone),
            ]);
        },
    });
}

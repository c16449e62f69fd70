// Datacenter > HA > Fencing: how each node would be fenced and how soon. It replaces Proxmox's static page.
{
    const { badge, confirmNodeIsOff, encode, format, lines, lossNotice, secondary } = PVEHAGo;

    const stateOf = (node) => {
        if (node.online) {
            return badge('good', 'Online');
        }
        return node.confirmed ? badge('off', 'Confirmed off') : badge('critical', 'Offline');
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
        return lines([format.fencingMethod(method), ...[meanings[method], ...node.devices].map(secondary)]);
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
        if (!node.online && !needsConfirmation(node)) {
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

    const obstacleText = ({ kind, text }) => (kind === 'no-quorum' ? `if this node fails, ${text}` : text);

    // The notice of a lost node has its progress and its remedy.
    const detailsOf = ({ step, confirmed, last, lost, obstacle, ...node }) => {
        const waiting = node.waiting_for_proof ?? [];
        const unprotected = (node.unguarded ?? []).filter((sid) => !waiting.includes(sid));
        const hasWatchdog = node.online && !obstacle && node.promise > 0;
        return lines([
            obstacle && node.online && format.prose(obstacleText(obstacle)),
            waiting.length > 0 && badge('critical', `Waiting for a confirmation: ${guestList(waiting)}`),
            !lost && !confirmed && waiting.length === 0 && step && badge('note', format.capitalized(step)),
            !obstacle && unprotected.length > 0 && badge('warning', `No watchdog protects ${guestList(unprotected)}`),
            ...(node.unusable_devices ?? []).map(({ device, reason }) => badge('warning', `${device}: ${reason}`)),
            confirmed && `Confirmed by ${format.confirmer(confirmed.by)} at ${format.time(confirmed.time)}`,
            last && `Last result of ${last.device}: ${last.step}, at ${format.time(last.time)}`,
            last?.error && badge('warning', last.error),
            hasWatchdog && secondary(`If it is cut off, its watchdog resets it within ${node.promise} s`),
        ]);
    };

    const legend = 'Failover time: from the failure of a node until its guests are started on other nodes';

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
                tbar: [
                    {
                        text: 'Confirm node is off',
                        iconCls: 'fa fa-power-off',
                        changes: true,
                        enabledFor: ({ online }) => !online && this.status?.quorate !== false,
                        onRow: ({ node }) => confirmNodeIsOff(node, () => this.reload()),
                    },
                    '->',
                    { xtype: 'tbtext', itemId: 'mode' },
                ],
                columns: [
                    { text: 'Node', width: 100, cell: ({ node }) => node, sortBy: ({ node }) => node },
                    { text: 'Status', width: 125, cell: stateOf },
                    { text: 'Method', width: 160, cellWrap: true, cell: methodOf },
                    { text: 'Failover time', width: 130, cellWrap: true, cell: failoverOf },
                    { text: 'Details', flex: 1, cellWrap: true, cell: detailsOf },
                ],
            });
            const notes = Ext.widget('hagoNotices');
            this.addSource({
                path: 'fence',
                subject: 'the fencing status',
                interval: 5,
                grids: [nodes],
                onData: (report) => {
                    nodes.setRows(report.nodes);
                    nodes.down('#mode').setHtml(encode(`Fencing mode: ${report.mode}`));
                    this.report = report;
                    this.showLosses();
                    const text = lines([legend, ...report.notes].map(format.prose));
                    notes.setNotices('notes', [{ level: 'note', text }]);
                },
            });
            return [nodes, notes];
        },

        onStatus: function () {
            this.showLosses();
        },

        showLosses: function () {
            const nodes = this.report?.nodes ?? [];
            const context = { now: this.status?.time, onDone: () => this.reload(), here: 'ha-fencing' };
            const losses = nodes.filter(({ lost }) => lost).map(({ lost }) => lossNotice(lost, context));
            this.notices.setNotices('losses', losses);
        },
    });
}

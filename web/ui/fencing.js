// Datacenter > HA > Fencing: how each node would be fenced and how soon. It replaces Proxmox's static page.
{
    const { badge, confirmNodeIsOff, encode, format, lines, secondary } = PVEHAGo;

    const stateOf = (node) => {
        if (node.online) {
            return badge('good', 'Online');
        }
        return node.confirmed ? badge('off', 'Confirmed off') : badge('critical', 'Offline');
    };

    // The estimate holds for watchdog-protected guests. It must not suggest that waiting guests recover by themselves.
    const needsConfirmation = (node) => Boolean(node.waiting_for_proof);

    const methodOf = (node) =>
        lines([format.fencingMethod(needsConfirmation(node) ? 'person' : node.proof), ...node.devices.map(secondary)]);

    const failoverOf = (node) => {
        if (node.proof === 'unknown') {
            return 'Unknown';
        }
        if (needsConfirmation(node)) {
            return 'Manual';
        }
        const after = (seconds) => (seconds > 0 ? `${seconds} s` : 'Manual');
        const fallback = node.fallback_seconds !== node.seconds && `${after(node.fallback_seconds)} if devices fail`;
        return lines([after(node.seconds), secondary(fallback)]);
    };

    const detailsOf = ({ step, confirmed, last, ...node }) => {
        const waiting = node.waiting_for_proof ?? [];
        const unprotected = (node.unguarded ?? []).filter((sid) => !waiting.includes(sid));
        return lines([
            step && badge(needsConfirmation(node) ? 'critical' : 'note', step),
            unprotected.length > 0 && badge('warning', `Not watchdog-protected: ${format.some(unprotected)}`),
            ...(node.unusable_devices ?? []).map(({ device, reason }) => badge('warning', `${device}: ${reason}`)),
            !step && confirmed && `Confirmed by ${confirmed.by} at ${format.time(confirmed.time)}`,
            last && `Last result of ${last.device}: ${last.step}, at ${format.time(last.time)}`,
            last?.error && badge('warning', last.error),
            node.promise > 0 && secondary(`Self-fencing timeout: ${node.promise} s`),
        ]);
    };

    const legend = 'The failover time runs from the failure of a node until the recovery of its guests begins';

    Ext.define('PVEHAGo.Fencing', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoFencing',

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
                    { text: 'Method', width: 145, cellWrap: true, cell: methodOf },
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
                    const text = lines([legend, ...report.notes].map(format.sentence));
                    notes.setNotices('notes', [{ level: 'note', text }]);
                },
            });
            return [nodes, notes];
        },
    });
}

// Datacenter > HA > Health: the findings of `doctor`, whether the loss of each node would be survived, and the accepted
// risks. Each has a tab, because a small window has no room for two of them.
{
    const { allNodes, badge, encode, fields, format, lines, secondary } = PVEHAGo;

    const lossesTitle = 'If a node fails';

    const destinations = (loss) => {
        const guests = new Map();
        for (const { sid, to } of loss.services.filter(({ from, to, lost }) => to && to !== from && !lost)) {
            guests.set(to, [...(guests.get(to) ?? []), sid]);
        }
        const moves = [...guests.keys()]
            .sort()
            .map((node) => `${format.some(guests.get(node).map(format.guest), 3)} to ${node}`);
        const blockers = loss.problems.filter((problem) => problem.fatal);
        return lines([
            blockers.length > 0 && format.withNames([blockers[0].sid, blockers[0].text].filter(Boolean).join(': ')),
            blockers.length > 1 && `and ${format.count(blockers.length - 1, 'more problem')}`,
            moves.join('; ') || (loss.survived && 'Nothing to recover'),
            loss.unchecked && secondary(`Not checked: ${loss.unchecked}`),
        ]);
    };

    const showLoss = (nodes) =>
        Ext.widget('hagoPrediction', {
            heading: `Loss of ${nodes.join(' and ')}`,
            help: 'reference/predictions.md',
            previewParams: { fail: nodes.join(',') },
        });

    const chooseLoss = () =>
        Ext.widget('hagoDialog', {
            heading: 'Loss of several nodes',
            submitText: 'Simulate',
            defaultFocus: '#cancel',
            help: 'reference/predictions.md',
            fields: [{ ...fields.someOf('fail', 'Nodes', allNodes()), allowBlank: false }],
            async submit() {
                return this.valueOfField('fail');
            },
            onDone: showLoss,
        });

    Ext.define('PVEHAGo.Health', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoHealth',

        build: function () {
            const findings = PVEHAGo.findingsGrid(this, 'doctor', { title: 'Findings' });
            const losses = this.lossesGrid();
            this.addSource({
                path: 'simulate',
                subject: 'the failure simulation',
                grids: [losses],
                onData: (report) => {
                    losses.setTitle(encode(badge(report.survives ? 'good' : 'critical', lossesTitle)));
                    losses.setRows(report.losses.toSorted((a, b) => a.survived - b.survived));
                },
            });
            const risks = PVEHAGo.backend === 'observer' ? [] : [PVEHAGo.risksGrid(this)];
            return [{ xtype: 'tabpanel', flex: 1, border: false, items: [findings, losses, ...risks] }];
        },

        lossesGrid: function () {
            return Ext.widget('hagoGrid', {
                itemId: 'losses',
                title: lossesTitle,
                whenEmpty: 'No node is online.',
                keyOf: (loss) => loss.failed[0],
                tbar: [
                    this.reloadButton(),
                    '-',
                    { text: 'Details', isDefault: true, onRow: ({ failed }) => showLoss(failed) },
                    { text: 'Several nodes', handler: chooseLoss },
                ],
                columns: [
                    { text: 'Node', width: 125, cell: (loss) => loss.failed[0] },
                    {
                        text: 'Survived',
                        width: 85,
                        cell: (loss) => (loss.survived ? badge('good', 'Yes') : badge('critical', 'No')),
                    },
                    {
                        text: 'Recovery',
                        width: 85,
                        cell: (loss) => (loss.survived && loss.services.length > 0 ? `${loss.seconds} s` : '-'),
                    },
                    { text: 'Guests', flex: 1, cellWrap: true, cell: destinations },
                ],
            });
        },
    });
}

// Datacenter > HA > Health: whether the guests are protected. Below that answer are the findings of `doctor`, the loss of
// each node, and the accepted risks. Each has a tab, because a small window has no room for two of them.
{
    const { allNodes, badge, encode, fields, format, lines, secondary } = PVEHAGo;

    // The seconds between two checks. A change of the status causes one at once.
    const interval = 60;

    const lossesTitle = 'If a node fails';

    const guestList = (sids) => format.some([...new Set(sids)].map(format.guest), 3);

    const destinations = ({ services }) => {
        const moves = services.filter(({ from, to, lost }) => to && to !== from && !lost);
        const targets = [...new Set(moves.map(({ to }) => to))].sort(format.compare);
        const guestsTo = (node) => guestList(moves.filter(({ to }) => to === node).map(({ sid }) => sid));
        return targets.length > 0 ? lines(targets.map((node) => `${guestsTo(node)} to ${node}`)) : '-';
    };

    // The dialog Details has the full reasons.
    const obstacles = ({ problems }) => {
        const fatal = problems.filter((problem) => problem.fatal);
        const describe = (kind) => {
            const sids = fatal.filter((problem) => problem.kind === kind && problem.sid).map(({ sid }) => sid);
            return [PVEHAGo.problemLabel(kind), secondary(guestList(sids))];
        };
        return fatal.length > 0 ? lines([...new Set(fatal.map(({ kind }) => kind))].flatMap(describe)) : '-';
    };

    // What the answer depends on, as far as the status shows it. An ordinary start or migration is not part of it.
    const situationOf = ({ quorate, master, fencing, cluster, nodes, services, lost = [], faults = [] }) => [
        quorate,
        master?.state,
        fencing.state,
        cluster?.phase,
        nodes.map(({ state, online }) => [state, online]),
        services.length,
        services.filter(({ running, guarded }) => running && guarded === false).length,
        services.filter(({ crm_state: state }) => state === 'error').length,
        lost.map((loss) => loss.needs_administrator),
        faults.length,
    ];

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

        statusInterval: 5,

        // In a small window the page scrolls, so that the tabs keep some rows.
        scrollable: 'y',

        build: function () {
            this.answer = Ext.widget('hagoProtection', { onDone: () => this.reload() });
            const findings = PVEHAGo.findingsGrid(this, 'doctor', {
                title: 'Findings',
                answer: this.answer,
                interval,
                onReport: ({ protection }) => {
                    this.protection = protection;
                    this.showLosses();
                },
            });
            this.losses = this.lossesGrid();
            this.addSource({
                path: 'simulate',
                subject: 'the failure simulation',
                interval,
                grids: [this.losses],
                onData: (simulation) => {
                    this.simulation = simulation;
                    this.showLosses();
                },
            });
            const risks = PVEHAGo.backend === 'observer' ? [] : [PVEHAGo.risksGrid(this)];
            const items = [findings, this.losses, ...risks];
            return [this.answer, { xtype: 'tabpanel', flex: 1, minHeight: 240, border: false, items }];
        },

        onStatus: function (status) {
            const context = { now: status.time, onDone: () => this.reload(), here: 'hago-health' };
            const losses = (status.lost ?? []).map((loss) => PVEHAGo.lossNotice(loss, context));
            this.answer.showEvents([...losses, PVEHAGo.shutdownNotice(status, context.onDone)]);
            this.reloadAfterChange([situationOf(status), status.suspended_devices]);
        },

        // The simulation assumes that all watchdogs and daemons work. Only the answer of `doctor` has evidence for that.
        showLosses: function () {
            if (!this.simulation) {
                return;
            }
            const { survives, losses } = this.simulation;
            const isProven = this.protection?.state === 'protected' && !losses.some(({ unchecked }) => unchecked);
            const level = survives ? isProven && 'good' : 'critical';
            this.losses.setTitle(encode(level ? badge(level, lossesTitle) : lossesTitle));
            this.losses.setRows(losses.toSorted((a, b) => a.survived - b.survived));
        },

        survivalOf: function ({ survived, unchecked }) {
            if (!survived) {
                return badge('critical', 'No');
            }
            if (unchecked) {
                return badge('unknown', 'Unknown');
            }
            return this.protection?.state === 'protected' ? badge('good', 'Yes') : 'Yes';
        },

        lossesGrid: function () {
            return Ext.widget('hagoGrid', {
                itemId: 'losses',
                title: lossesTitle,
                whenEmpty: 'No node is online.',
                keyOf: (loss) => loss.failed[0],
                notesOf: ({ unchecked }) => unchecked && badge('unknown', format.prose(`not checked: ${unchecked}`)),
                tbar: [
                    this.reloadButton(),
                    '-',
                    { text: 'Details', isDefault: true, onRow: ({ failed }) => showLoss(failed) },
                    { text: 'Several nodes', handler: chooseLoss },
                ],
                columns: [
                    { text: 'Node', width: 125, cell: (loss) => loss.failed[0] },
                    { text: 'Survived', width: 105, cell: (loss) => this.survivalOf(loss) },
                    {
                        text: 'Recovery',
                        width: 85,
                        cell: (loss) => (loss.survived && loss.services.length > 0 ? `${loss.seconds} s` : '-'),
                    },
                    { text: 'Would move', flex: 3, cellWrap: true, cell: destinations },
                    { text: 'Obstacle', flex: 2, cellWrap: true, cell: obstacles },
                ],
            });
        },
    });
}

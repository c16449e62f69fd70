// The dialog with the result of `ha-manager simulate`: where the guests would go, what blocks them, and whether
// a node may go down.
{
    const { badge, format, lines } = PVEHAGo;

    const levelOf = (problem) => (problem.fatal ? 'critical' : 'note');

    const isBlocked = (row) => row.problems.some((problem) => problem.fatal);

    // Returns one row for each guest that moves or has a problem, those that are blocked first.
    const guestRows = (report) => {
        const restarted = new Set(report.restarted);
        const rowOf = (change) => ({ ...change, isRestarted: restarted.has(change.sid), problems: [] });
        const rows = new Map(report.services.map((change) => [change.sid, rowOf(change)]));
        for (const problem of report.problems.filter(({ sid, unrelated }) => sid && !unrelated)) {
            if (!rows.has(problem.sid)) {
                rows.set(problem.sid, { sid: problem.sid, problems: [] });
            }
            rows.get(problem.sid).problems.push(problem);
        }
        return [...rows.values()].sort((a, b) => isBlocked(b) - isBlocked(a));
    };

    const problemLabels = {
        'no-quorum': 'Loss of quorum',
        disarmed: 'HA is disarmed',
        'no-node': 'No node allowed',
        'no-proof': 'Needs a confirmation',
        'no-storage': 'Loss of storage',
        memory: 'Too little memory',
        down: 'Down already',
        'outside-ha': 'Outside HA',
        detour: 'Starts after a failed attempt',
        replica: 'Starts from a replica',
        unknown: 'Not checked',
        better: 'Better with pve-ha-go',
    };

    PVEHAGo.problemLabel = (kind) => problemLabels[kind] ?? format.label(kind);

    const outcome = (row) => {
        const problems = new Map(row.problems.map((problem) => [PVEHAGo.problemLabel(problem.kind), levelOf(problem)]));
        const badges = [...problems].map(([label, level]) => badge(level, label));
        if (row.isRestarted) {
            return lines([badge('note', 'Restarted'), ...badges]);
        }
        if (badges.length > 0) {
            return lines(badges);
        }
        return row.lost ? badge('critical', 'Down') : badge('good', format.label(row.state));
    };

    const unrelatedNotice = ({ problems }) => {
        const { size } = new Set(problems.filter(({ unrelated }) => unrelated).map(({ sid }) => sid));
        const text = `This does not affect ${format.count(size, 'guest')} with a fault on another node. See HA > Health.`;
        return size > 0 && { level: 'note', text };
    };

    const reasonLines = (reasons) => lines(reasons.map((reason) => format.prose(reason)));

    // Returns the markup for the key `switch_off` of a prediction.
    PVEHAGo.switchOffVerdict = ({ possible, summary, reasons }) =>
        lines([
            badge(possible ? 'good' : 'warning', format.withNames(summary)),
            reasons.length > 0 && reasonLines(reasons),
        ]);

    // People begin a maintenance in order to switch the node off, so no headline is green unless they can.
    const headlines = ({ survived, summary, unchecked, switch_off: switchOff }) => {
        const passed = unchecked ? 'note' : 'good';
        if (!switchOff) {
            return [{ level: survived ? passed : 'critical', title: summary }];
        }
        if (survived && switchOff.possible) {
            return [{ level: passed, title: summary, text: switchOff.summary }];
        }
        return [
            !survived && { level: 'critical', title: summary },
            { level: 'warning', title: switchOff.summary, text: reasonLines(switchOff.reasons) },
        ];
    };

    Ext.define('PVEHAGo.Prediction', {
        extend: 'PVEHAGo.Dialog',
        xtype: 'hagoPrediction',

        width: 820,
        previewPath: 'simulate',

        initComponent: function () {
            this.moves = Ext.widget('hagoGrid', {
                itemId: 'moves',
                border: true,
                height: 260,
                whenEmpty: 'No guest would move.',
                notesOf: ({ problems }) => reasonLines(problems.map(({ text }) => text)),
                columns: [
                    { text: 'Guest', width: 180, cell: (row) => format.guest(row.sid), sortBy: (row) => row.sid },
                    { text: 'From', width: 100, cell: (row) => row.from ?? '-' },
                    { text: 'To', width: 100, cell: (row) => row.to || '-', sortBy: (row) => row.to ?? '' },
                    { text: 'Outcome', flex: 1, cellWrap: true, cell: outcome },
                ],
            });
            this.fields = [this.moves];
            this.callParent();
        },

        showPreview: function (report) {
            const general = report.problems.filter(({ sid }) => !sid);
            this.notices.setNotices('result', [
                ...headlines(report),
                ...general.map((problem) => ({ level: levelOf(problem), text: reasonLines([problem.text]) })),
                unrelatedNotice(report),
                report.unchecked && { level: 'note', text: `Not checked: ${report.unchecked}.` },
            ]);
            this.moves.setRows(guestRows(report));
            if (!report.survived) {
                this.down('#submit').setText(`${this.submitText} anyway`);
            }
        },

        showError: function (error) {
            this.callParent([error]);
            if (this.blocked) {
                this.moves.showUnavailable();
            }
        },
    });
}

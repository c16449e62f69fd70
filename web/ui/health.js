// Datacenter > HA > Health: the findings of `doctor`, and whether the loss of each node would be survived.
{
    const { badge, encode, format, html, lines, paragraph, request, secondary } = PVEHAGo;

    const severityOf = (finding) =>
        finding.accepted ? badge('off', 'Accepted') : badge(finding.severity, format.label(finding.severity));

    const describe = (finding) =>
        lines([
            finding.text,
            secondary([finding.file, finding.line].filter(Boolean).join(', line ')),
            finding.accepted && html`<b class="hago-strong">Accepted:</b> ${finding.accepted}`,
        ]);

    const riskOf = ({ check, subjects }) => (subjects.length > 0 ? { check, subjects: subjects.join(',') } : { check });

    // The parameters of DELETE are part of the URL, whose length pveproxy limits.
    const subjectsPerCall = 200;

    const deleteRisks = async ({ check, subjects }) => {
        const left = [...subjects];
        do {
            await request('DELETE', 'risks', riskOf({ check, subjects: left.splice(0, subjectsPerCall) }));
        } while (left.length > 0);
    };

    const destinations = (loss) => {
        const guests = new Map();
        for (const { sid, to } of loss.services.filter(({ from, to, lost }) => to && to !== from && !lost)) {
            guests.set(to, [...(guests.get(to) ?? []), sid]);
        }
        const moves = [...guests.keys()].sort().map((node) => `${format.some(guests.get(node), 3)} to ${node}`);
        const blockers = loss.problems.filter((problem) => problem.fatal);
        return lines([
            blockers.length > 0 && [blockers[0].sid, blockers[0].text].filter(Boolean).join(': '),
            blockers.length > 1 && `and ${format.count(blockers.length - 1, 'more problem')}`,
            moves.join('; ') || (loss.survived && 'Nothing to recover'),
            loss.unchecked && secondary(`Not checked: ${loss.unchecked}`),
        ]);
    };

    const showLoss = ({ failed: [node] }) =>
        Ext.widget('hagoPrediction', { heading: `Loss of ${node}`, previewParams: { fail: node } });

    Ext.define('PVEHAGo.Health', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoHealth',

        build: function () {
            const findings = this.findingsGrid();
            const losses = this.lossesGrid();
            this.addSource({
                path: 'doctor',
                subject: 'the findings',
                grids: [findings],
                onData: (report) => {
                    findings.setRows(report.findings);
                    const result = badge(
                        report.result === 'healthy' ? 'good' : report.result,
                        format.label(report.result),
                    );
                    const origin = secondary(`checked on ${report.node} at ${format.time(report.time)}`);
                    findings.down('#result').setHtml(encode(html`${result}, ${origin}`));
                },
            });
            this.addSource({
                path: 'simulate',
                subject: 'the failure simulation',
                grids: [losses],
                onData: (report) => losses.setRows(report.losses),
            });
            return [findings, { xtype: 'splitter' }, losses];
        },

        findingsGrid: function () {
            return Ext.widget('hagoGrid', {
                itemId: 'findings',
                flex: 3,
                whenEmpty: badge('good', 'No problems were found.'),
                tbar: [
                    this.reloadButton(),
                    '-',
                    {
                        text: 'Accept risk',
                        changes: true,
                        enabledFor: (finding) => finding.subjects && !finding.accepted,
                        onRow: (finding) => this.acceptRisk(finding),
                    },
                    {
                        text: 'Withdraw',
                        changes: true,
                        enabledFor: (finding) => finding.subjects && finding.accepted,
                        onRow: (finding) => this.withdrawRisk(finding),
                    },
                    '->',
                    { xtype: 'tbtext', itemId: 'result' },
                ],
                columns: [
                    { text: 'Severity', width: 125, cell: (row) => lines([severityOf(row), secondary(row.check)]) },
                    { text: 'Finding', flex: 1, cellWrap: true, cell: describe },
                    { text: 'Remedy', flex: 1, cellWrap: true, cell: (finding) => finding.advice },
                ],
            });
        },

        lossesGrid: () =>
            Ext.widget('hagoGrid', {
                itemId: 'losses',
                flex: 2,
                whenEmpty: 'No node is online.',
                keyOf: (loss) => loss.failed[0],
                tbar: [PVEHAGo.toolbarTitle('If a node fails'), { text: 'Details', isDefault: true, onRow: showLoss }],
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
            }),

        acceptRisk: function (finding) {
            Ext.widget('hagoDialog', {
                heading: `Accept risk: ${finding.check}`,
                submitText: 'Accept risk',
                fields: [
                    paragraph(finding.text),
                    paragraph(secondary('An accepted warning counts as a note on all nodes.')),
                    {
                        xtype: 'textfield',
                        name: 'reason',
                        fieldLabel: 'Reason',
                        labelWidth: 70,
                        allowOnlyWhitespace: false,
                        maxLength: 200,
                    },
                ],
                submit() {
                    return request('POST', 'risks', { ...riskOf(finding), reason: this.valueOfField('reason') });
                },
                onDone: () => this.reload(),
            });
        },

        withdrawRisk: function (finding) {
            Ext.widget('hagoDialog', {
                heading: `Withdraw acceptance: ${finding.check}`,
                submitText: 'Withdraw',
                fields: [paragraph(describe(finding)), paragraph('This finding will be reported again.')],
                submit: () => deleteRisks(finding),
                onDone: () => this.reload(),
            });
        },
    });
}

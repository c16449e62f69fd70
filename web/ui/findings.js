// The grid with the findings of `doctor`. A remedy has buttons where the interface can carry it out.
{
    const { acceptRisk, badge, encode, format, html, lines, secondary, withdrawRisk } = PVEHAGo;

    const severityOf = (finding) =>
        finding.accepted ? badge('off', 'Accepted') : badge(finding.severity, format.label(finding.severity));

    const describe = (finding) =>
        lines([
            format.capitalized(format.withNames(finding.text)),
            secondary([finding.file, finding.line].filter(Boolean).join(', line ')),
            finding.accepted && html`<b class="hago-strong">Accepted:</b> ${finding.accepted}`,
        ]);

    // A reader does not see which node has answered. The findings of the others name their nodes already.
    const namingNode = (finding, node) => ({ ...finding, text: finding.text.replaceAll('this node', node) });

    const verdictOf = ({ result, protection }) => {
        if (result !== 'healthy') {
            return badge(result, format.label(result));
        }
        return protection?.state === 'unknown' ? badge('unknown', 'No warnings') : badge('good', 'Healthy');
    };

    const resultOf = (report) => html`${verdictOf(report)}, ${secondary(`checked at ${format.time(report.time)}`)}`;

    // Returns the grid for the route `path`, and adds its source to a page. `answer` is an optional component that
    // shows the same report, and `interval` is that of the source. `onReport` is optional too.
    PVEHAGo.findingsGrid = (page, path, { answer, interval, onReport, ...config }) => {
        const reload = () => page.reload();
        const remedyOf = (finding) => PVEHAGo.remedy(finding, reload, page.up('panel')?.itemId);
        const remedyCell = (finding) => {
            if (finding.accepted && finding.actions?.some(({ action }) => action === 'accept-risk')) {
                return '';
            }
            const { text, actions } = remedyOf(finding);
            const buttons = actions.map(
                ({ label }) => html`<button type="button" class="hago-action">${label}</button> `,
            );
            return lines([text, buttons.length > 0 && buttons]);
        };
        const grid = Ext.widget('hagoGrid', {
            ...config,
            itemId: 'findings',
            whenEmpty: 'No problems were found.',
            onAction: (finding, index) => remedyOf(finding).actions[index].handler(),
            tbar: [
                page.reloadButton(),
                '-',
                {
                    text: 'Accept risk',
                    changes: true,
                    enabledFor: (finding) => finding.subjects && !finding.accepted,
                    onRow: (finding) => acceptRisk(finding, reload),
                },
                {
                    text: 'Withdraw',
                    changes: true,
                    enabledFor: (finding) => finding.subjects && finding.accepted,
                    onRow: (finding) => withdrawRisk(finding, describe(finding), reload),
                },
                '->',
                { xtype: 'tbtext', itemId: 'result' },
            ],
            columns: [
                { text: 'Severity', width: 125, cell: (row) => lines([severityOf(row), secondary(row.check)]) },
                { text: 'Finding', flex: 1, cellWrap: true, cell: describe },
                { text: 'Remedy', flex: 1, cellWrap: true, cell: remedyCell },
            ],
        });
        page.addSource({
            path,
            interval,
            subject: 'the findings',
            grids: [grid, answer].filter(Boolean),
            onData: (report) => {
                answer?.showReport(report);
                onReport?.(report);
                grid.setRows(report.findings.map((finding) => namingNode(finding, report.node)));
                grid.down('#result').setHtml(encode(resultOf(report)));
            },
        });
        return grid;
    };
}

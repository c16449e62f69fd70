// Accepted risks: the dialogs that accept a warning and withdraw that, and the list of all that are accepted.
{
    const { format, paragraph, request, secondary } = PVEHAGo;

    const help = 'reference/doctor.md#accepted-warnings';

    const riskOf = ({ check, subjects }) => (subjects.length > 0 ? { check, subjects: subjects.join(',') } : { check });

    // The parameters of DELETE are part of the URL, whose length pveproxy limits.
    const subjectsPerCall = 200;

    const deleteRisks = async ({ check, subjects }) => {
        const left = [...subjects];
        do {
            await request('DELETE', 'risks', riskOf({ check, subjects: left.splice(0, subjectsPerCall) }));
        } while (left.length > 0);
    };

    const acceptRisk = (finding, onDone) =>
        Ext.widget('hagoDialog', {
            heading: `Accept risk: ${finding.check}`,
            submitText: 'Accept risk',
            help,
            fields: [
                paragraph(format.capitalized(format.withNames(finding.text))),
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
            onDone,
        });

    // `risk` has a check and its subjects. `description` is what the dialog shows of it.
    const withdrawRisk = (risk, description, onDone) =>
        Ext.widget('hagoDialog', {
            heading: `Withdraw acceptance: ${risk.check}`,
            submitText: 'Withdraw',
            help,
            fields: [
                paragraph(description),
                paragraph('This will be reported as a warning again whenever it is found.'),
            ],
            submit: () => deleteRisks(risk),
            onDone,
        });

    // Returns the grid of all accepted risks, including those whose finding has gone, and adds its source to a page.
    const risksGrid = (page) => {
        const withdraw = ({ check, subject, reason }) =>
            withdrawRisk({ check, subjects: [subject] }, `Accepted: ${reason}`, () => page.reload());
        const grid = Ext.widget('hagoGrid', {
            itemId: 'risks',
            title: 'Accepted risks',
            whenEmpty: 'No risk is accepted.',
            keyOf: ({ check, subject }) => `${check} ${subject}`,
            tbar: [{ text: 'Withdraw', changes: true, onRow: withdraw }],
            columns: [
                { text: 'Check', width: 170, cell: ({ check }) => check, sortBy: ({ check }) => check },
                {
                    text: 'Subject',
                    width: 200,
                    cell: ({ subject }) => (subject === '-' ? 'The cluster' : format.withNames(subject)),
                },
                { text: 'Reason', flex: 1, cellWrap: true, cell: ({ reason }) => reason },
            ],
        });
        page.addSource({
            path: 'risks',
            subject: 'the accepted risks',
            grids: [grid],
            onData: (risks) => grid.setRows(risks),
        });
        return grid;
    };

    Object.assign(PVEHAGo, { acceptRisk, withdrawRisk, risksGrid });
}

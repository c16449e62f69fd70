// Accepted risks: the dialogs that accept a warning and withdraw that, and the list of all that are accepted.
{
    const { fields, format, paragraph, request, secondary } = PVEHAGo;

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

    const usualWording = { label: 'Accept risk', effect: 'An accepted warning counts as a note on all nodes.' };

    // An acceptance means something else for these checks. With `oneByOne`, only the first guest or node is preselected.
    const wordings = new Map([
        [
            'start-unknown',
            {
                effect: 'You confirm that this would not keep a guest from starting on another node. It then counts as protected, until there is a new doubt.',
                oneByOne: true,
            },
        ],
        [
            'not-examined',
            {
                effect: 'You confirm that the HA daemons and the watchdog of each node that you accept work.',
                oneByOne: true,
            },
        ],
        [
            'unplanned-boot',
            { label: 'Acknowledge', effect: 'This ends the warning for this boot. A later one is reported again.' },
        ],
    ]);

    const wordingOf = ({ check }) => ({ ...usualWording, ...wordings.get(check) });

    // A subject such as vm:100@3fa9c1d2 stands for one doubt about that guest or node.
    const ownerOf = (subject) => subject.split('@')[0];

    const subjectsOf = (finding, owners) => finding.subjects.filter((subject) => owners.includes(ownerOf(subject)));

    const subjectLabel = (subject) =>
        subject === '-' ? 'The cluster' : format.withNames(subject.replace('@', ', doubt '));

    const ownersField = (owners) => ({
        ...fields.someOf('owners', 'For', owners, format.withNames),
        labelWidth: 70,
        allowBlank: false,
        value: owners.slice(0, 1),
    });

    const acceptRisk = (finding, onDone) => {
        const { label, effect, oneByOne } = wordingOf(finding);
        const owners = [...new Set(finding.subjects.map(ownerOf))];
        const hasChoice = oneByOne && owners.length > 1;
        return Ext.widget('hagoDialog', {
            heading: `${label}: ${finding.check}`,
            submitText: label,
            defaultFocus: 'field[name=reason]',
            help,
            fields: [
                paragraph(format.capitalized(format.withNames(finding.text))),
                paragraph(secondary(effect)),
                ...(hasChoice ? [ownersField(owners)] : []),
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
                const subjects = hasChoice ? subjectsOf(finding, this.valueOfField('owners')) : finding.subjects;
                return request('POST', 'risks', {
                    ...riskOf({ ...finding, subjects }),
                    reason: this.valueOfField('reason'),
                });
            },
            onDone,
        });
    };

    // Returns the action of a notice that accepts a finding.
    const acceptAction = (finding, onDone) => ({
        label: wordingOf(finding).label,
        handler: () => acceptRisk(finding, onDone),
    });

    // `risk` has a check and its subjects. `description` is what the dialog shows of it.
    const withdrawRisk = (risk, description, onDone) =>
        Ext.widget('hagoDialog', {
            heading: `Withdraw acceptance: ${risk.check}`,
            submitText: 'Withdraw',
            help,
            fields: [paragraph(description), paragraph('This will be reported again whenever it is found.')],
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
                    cell: ({ subject }) => subjectLabel(subject),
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

    Object.assign(PVEHAGo, { acceptAction, acceptRisk, withdrawRisk, risksGrid, subjectsOf });
}

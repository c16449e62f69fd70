// The fields for the options with which a drain or a reboot of the cluster begins, continues or returns.
{
    const { allGuests, fields } = PVEHAGo;

    const allVMs = () => allGuests().filter((sid) => sid.startsWith('vm:'));

    // `acceptable` has the names of the objections that can be overruled. None of them is chosen in advance.
    const returnFields = (acceptable = []) => [
        { ...fields.guests('restart', 'Move with a restart', allVMs()), emptyText: 'No VM' },
        fields.checkbox('with-local-disks', 'Local disks', 'Copy them to the other node and back'),
        {
            ...fields.someOf('accept', 'Accept for this run', acceptable),
            emptyText: 'No objection',
            hidden: acceptable.length === 0,
        },
        fields.number('timeout', 'Halt if stuck for (s)', '900', [10, 86400]),
    ];

    const runFields = (acceptable) => [
        { ...fields.guests('stop', 'Shut down instead', allGuests()), emptyText: 'No guest' },
        ...returnFields(acceptable),
    ];

    Object.assign(PVEHAGo, { returnFields, runFields });
}

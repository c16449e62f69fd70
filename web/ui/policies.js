// Datacenter > HA > Policies: start order, health checks, retries, spread, and guests that stay together.
{
    const { badge, caution, format, lines, paragraph, policyTypes, request, secondary } = PVEHAGo;

    const stateLevels = { 'in use': 'good', disabled: 'off', 'not applied': 'warning' };

    const stateOf = ({ state, notes }) => {
        const isLimited = state === 'in use' && notes.length > 0;
        return badge(isLimited ? 'warning' : stateLevels[state], format.label(state));
    };

    const guestList = (sids) => format.some(sids.split(',').map(format.guest));

    const nameOf = ({ policy, together, comment }) =>
        lines([policy, secondary(together && `Part of the group ${together}`), secondary(comment)]);

    const scopeOf = (policy) => {
        if (policy.resources) {
            return guestList(policy.resources);
        }
        const named = policy.tag ? `Tag ${policy.tag}` : policy.pool && `Pool ${policy.pool}`;
        const scope = named || (policy.all && 'All HA guests');
        return lines([scope, secondary(format.count(policy['applies-to'].length, 'guest'))]);
    };

    const settingsOf = (policy) => {
        const settings = (policyTypes[policy.type]?.settings ?? []).filter(({ name }) => name in policy);
        const textOf = (name) => (name === 'after' ? guestList(policy.after) : policy[name]);
        return lines(settings.map(({ name, fieldLabel }) => `${fieldLabel}: ${textOf(name)}`));
    };

    Ext.define('PVEHAGo.Policies', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoPolicies',

        build: function () {
            const menu = Object.entries(policyTypes).map(([type, { label, icon }]) => ({
                text: label,
                iconCls: icon,
                handler: () => this.editPolicy({ type }),
            }));
            const policies = Ext.widget('hagoGrid', {
                itemId: 'policies',
                title: 'Policies',
                whenEmpty: 'There are no policies. Add one for a start order, a health check, retries or a spread.',
                keyOf: ({ policy }) => policy,
                notesOf: ({ notes }) => lines(notes.map((note) => badge('warning', format.prose(note)))),
                tbar: [
                    { text: 'Add', changes: true, menu },
                    {
                        text: 'Edit',
                        changes: true,
                        isDefault: true,
                        enabledFor: ({ type }) => type in policyTypes,
                        onRow: (policy) => this.editPolicy(policy),
                    },
                    { text: 'Remove', changes: true, onRow: (policy) => this.removePolicy(policy) },
                ],
                columns: [
                    { text: 'Name', width: 130, cellWrap: true, cell: nameOf, sortBy: ({ policy }) => policy },
                    {
                        text: 'Type',
                        width: 105,
                        cell: ({ type }) => policyTypes[type]?.label ?? type,
                        sortBy: ({ type }) => type,
                    },
                    { text: 'State', width: 110, cell: stateOf },
                    { text: 'Applies to', width: 150, cellWrap: true, cell: scopeOf },
                    { text: 'Settings', flex: 1, cellWrap: true, cell: settingsOf },
                ],
            });
            this.addSource({
                path: 'policies',
                subject: 'the policies',
                interval: 15,
                grids: [policies],
                onData: (list) => policies.setRows(list),
            });
            return [{ xtype: 'tabpanel', flex: 1, border: false, items: [policies, PVEHAGo.groupsGrid(this)] }];
        },

        editPolicy: function (policy) {
            const managed = PVE.data.ResourceStore.getRange().filter(({ data }) => PVEHAGo.isHAGuest(data));
            const sids = this.status?.services.map(({ sid }) => sid) ?? managed.map(({ data }) => format.sid(data));
            Ext.widget('hagoPolicyEdit', { policy, sids, onDone: () => this.reload() });
        },

        removePolicy: function ({ policy, together }) {
            const loss = `It is part of the group ${together}, whose guests would stay together but lose that order.`;
            Ext.widget('hagoDialog', {
                heading: 'Remove policy',
                submitText: 'Remove',
                width: 420,
                fields: [
                    paragraph(`Are you sure you want to remove the policy '${policy}'?`),
                    ...(together ? [caution(loss)] : []),
                ],
                submit: () => request('DELETE', `policies/${encodeURIComponent(policy)}`),
                onDone: () => this.reload(),
            });
        },
    });
}

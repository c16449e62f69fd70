// Datacenter > HA > Policies: start order, health checks and retries.
{
    const { badge, format, lines, paragraph, policyTypes, request, secondary } = PVEHAGo;

    const stateLevels = { 'in use': 'good', disabled: 'off', 'not applied': 'warning' };

    const scopeOf = (policy) => {
        if (policy.resources) {
            return format.some(policy.resources.split(','));
        }
        const named = policy.tag ? `Tag ${policy.tag}` : policy.pool && `Pool ${policy.pool}`;
        const scope = named || (policy.all && 'All HA guests');
        return lines([scope, secondary(format.count(policy['applies-to'].length, 'guest'))]);
    };

    const settingsOf = (policy) => {
        const settings = (policyTypes[policy.type]?.settings ?? []).filter(({ name }) => name in policy);
        const textOf = (name) => (name === 'after' ? format.some(policy.after.split(',')) : policy[name]);
        return lines([
            ...settings.map(({ name, fieldLabel }) => `${fieldLabel}: ${textOf(name)}`),
            ...policy.notes.map((note) => badge('warning', note)),
        ]);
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
                flex: 1,
                whenEmpty: 'There are no policies. Add one for a start order, a health check or retries.',
                keyOf: ({ policy }) => policy,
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
                    { text: 'Name', width: 100, cell: ({ policy }) => policy, sortBy: ({ policy }) => policy },
                    {
                        text: 'Type',
                        width: 105,
                        cell: ({ type }) => policyTypes[type]?.label ?? type,
                        sortBy: ({ type }) => type,
                    },
                    { text: 'State', width: 110, cell: ({ state }) => badge(stateLevels[state], format.label(state)) },
                    { text: 'Applies to', flex: 2, cellWrap: true, cell: scopeOf },
                    { text: 'Settings', flex: 3, cellWrap: true, cell: settingsOf },
                    { text: 'Comment', flex: 2, cellWrap: true, cell: ({ comment }) => comment },
                ],
            });
            this.addSource({
                path: 'policies',
                subject: 'the policies',
                interval: 15,
                grids: [policies],
                onData: (list) => policies.setRows(list),
            });
            return [policies];
        },

        editPolicy: function (policy) {
            const managed = PVE.data.ResourceStore.getRange().filter(({ data }) => PVEHAGo.isHAGuest(data));
            const sids = this.status?.services.map(({ sid }) => sid) ?? managed.map(({ data }) => format.sid(data));
            Ext.widget('hagoPolicyEdit', { policy, sids, onDone: () => this.reload() });
        },

        removePolicy: function ({ policy }) {
            Ext.widget('hagoDialog', {
                heading: 'Remove policy',
                submitText: 'Remove',
                width: 420,
                fields: [paragraph(`Are you sure you want to remove the policy '${policy}'?`)],
                submit: () => request('DELETE', `policies/${encodeURIComponent(policy)}`),
                onDone: () => this.reload(),
            });
        },
    });
}

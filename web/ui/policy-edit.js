// The dialog that adds or edits a policy. Conflicts between policies are checked by `ha-manager`, not here.
{
    const { caution, fields, format, paragraph, parametersOf, request, resources, secondary } = PVEHAGo;
    const { choice, number } = fields;

    // The guests that it offers are filled in when the dialog opens.
    const guests = (name, fieldLabel, more) => ({ ...fields.guests(name, fieldLabel, []), ...more });

    // Each setting is the configuration of a form field, and is named like its option of `ha-manager policy`.
    const policyTypes = {
        order: {
            label: 'Start order',
            icon: 'fa fa-sort-numeric-asc',
            help: 'reference/policies.md#order',
            purpose: 'The guests start after others are ready, and stop before them.',
            settings: [
                guests('after', 'Start after', { emptyText: 'Only by their own Start/Shutdown order' }),
                choice('ready', 'Ready when', [
                    ['running', 'The guest runs'],
                    ['agent', 'Its guest agent answers'],
                ]),
                number('timeout', 'Timeout (s)', '300', [1, 3600]),
            ],
        },
        health: {
            label: 'Health check',
            icon: 'fa fa-heartbeat',
            help: 'reference/policies.md#health',
            purpose: 'A guest that stops responding is started again.',
            caution:
                'This policy can kill a guest: one that does not respond, and with "Move without link or storage" ' +
                'also one whose disk hangs. What it has not written yet is lost.',
            settings: [
                number('silence', 'Unresponsive for (s)', '120', [120, 3600]),
                number('max-restarts', 'Restarts per hour', '3', [1, 3]),
                number('max-crashes', 'Move after crashes', 'Never', [0, 100]),
                number('move-after', 'Move without link or storage after (s)', 'Never', [0, 3600]),
                {
                    xtype: 'textfield',
                    name: 'command',
                    fieldLabel: 'Container command',
                    emptyText: 'None (only root@pam can set it)',
                    rootOnly: true,
                },
            ],
        },
        retry: {
            label: 'Retry',
            icon: 'fa fa-repeat',
            help: 'reference/policies.md#retry',
            purpose: 'A guest whose starts have failed is tried again, with growing pauses.',
            settings: [
                number('pause', 'First pause (s)', '60', [10, 86400]),
                number('max-pause', 'Longest pause (s)', '3600', [10, 86400]),
                number('tries', 'Attempts', 'Unlimited', [1, 1000]),
            ],
        },
        spread: {
            label: 'Spread',
            icon: 'fa fa-arrows-alt',
            help: 'reference/policies.md#spread',
            purpose: 'The guests run on different nodes where that is possible.',
            caution: 'To even them out, VMs are migrated and containers are restarted, one at a time.',
            settings: [],
        },
    };

    const scopes = [
        ['resources', 'Selected guests'],
        ['tag', 'Guests with a registered tag'],
        ['pool', 'Guests in a pool'],
        ['all', 'All HA guests'],
    ];

    const isScope = (name) => scopes.some(([scope]) => scope === name);

    Ext.define('PVEHAGo.PolicyEdit', {
        extend: 'PVEHAGo.Dialog',
        xtype: 'hagoPolicyEdit',

        // An entry of the policy list, or only { type } for a new policy.
        policy: undefined,
        // The IDs of all HA resources.
        sids: undefined,

        initComponent: function () {
            const { policy } = this;
            const type = policyTypes[policy.type];
            const pools = resources('pool').map(({ pool }) => pool);
            this.isNew = !policy.policy;
            this.heading = `${this.isNew ? 'Add' : 'Edit'}: ${type.label}`;
            this.submitText = this.isNew ? 'Add' : 'OK';
            this.help = type.help;
            this.fields = [
                paragraph(secondary(type.purpose)),
                { ...fields.identifier('policy'), disabled: !this.isNew },
                { xtype: 'checkbox', name: 'enable', fieldLabel: 'Enable', checked: !policy.disable },
                {
                    ...choice('scope', 'Applies to', scopes),
                    value: Object.keys(policy).find(isScope) ?? 'resources',
                    listeners: { change: () => this.showScope() },
                },
                guests('resources', 'Guests', { allowBlank: false }),
                {
                    ...fields.oneOf('tag', 'Tag', []),
                    allowBlank: false,
                    emptyText: 'Register it in Datacenter > Options',
                },
                { ...fields.oneOf('pool', 'Pool', pools), allowBlank: false },
                ...type.settings,
                { xtype: 'textfield', name: 'comment', fieldLabel: 'Comment' },
                ...(type.caution ? [caution(type.caution)] : []),
            ].map((field) => this.withValue(field));
            this.callParent();
            this.showScope();
            this.originalOptions = this.readOptions();
            this.offerRegisteredTags();
        },

        // If the call fails, a tag can still be typed.
        offerRegisteredTags: function () {
            Proxmox.Utils.API2Request({
                method: 'GET',
                url: '/cluster/options',
                success: ({ result }) => {
                    if (!this.destroyed) {
                        const { data } = fields.labelledStore(result.data['registered-tags'] ?? [], String);
                        this.fieldNamed('tag').getStore().loadData(data);
                    }
                },
                failure: Ext.emptyFn,
            });
        },

        withValue: function (field) {
            const value = this.policy[field.name] ?? field.value;
            if (field.xtype !== 'tagfield') {
                return { ...field, value, readOnly: Boolean(field.rootOnly) && !PVEHAGo.isRoot() };
            }
            // The policy may name a guest that is no longer an HA resource. The field must not drop it silently.
            const chosen = value ? value.split(',') : [];
            return { ...field, value: chosen, store: fields.labelledStore([...this.sids, ...chosen], format.guest) };
        },

        showScope: function () {
            for (const name of ['resources', 'tag', 'pool']) {
                const field = this.fieldNamed(name);
                const isUnused = this.valueOfField('scope') !== name;
                field.setHidden(isUnused);
                field.setDisabled(isUnused);
            }
            this.updateSubmit();
        },

        // Returns the options that have a value in the form, as strings.
        readOptions: function () {
            const { policy: _name, enable, scope, ...values } = this.formPanel.getForm().getFieldValues();
            return parametersOf({ ...values, disable: !enable, all: scope === 'all' });
        },

        // An edit sends only what has changed. Sending a guest list again would bind the policy to whichever
        // guests have those IDs now, and settings that the form does not show have to stay.
        submit: function () {
            const options = this.readOptions();
            const { type, policy, digest } = this.policy;
            if (this.isNew) {
                return request('POST', 'policies', { ...options, type, policy: this.valueOfField('policy').trim() });
            }
            const changed = Object.entries(options).filter(([name, value]) => value !== this.originalOptions[name]);
            const cleared = Object.keys(this.originalOptions).filter((name) => !(name in options) && !isScope(name));
            if (cleared.length > 0) {
                changed.push(['delete', cleared.join(',')]);
            }
            if (changed.length === 0) {
                return Promise.resolve();
            }
            return request('PUT', `policies/${encodeURIComponent(policy)}`, { ...Object.fromEntries(changed), digest });
        },
    });

    PVEHAGo.policyTypes = policyTypes;
}

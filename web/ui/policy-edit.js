// The dialog that adds or edits a policy. Ranges and conflicts are checked by `ha-manager`, not here.
{
    const { format, paragraph, request, secondary } = PVEHAGo;

    const number = (name, fieldLabel, emptyText) => ({
        xtype: 'numberfield',
        name,
        fieldLabel,
        emptyText,
        allowDecimals: false,
        minValue: 0,
    });

    const choice = (name, fieldLabel, store) => ({
        xtype: 'combobox',
        name,
        fieldLabel,
        store,
        value: store[0][0],
        editable: false,
    });

    const guests = (name, fieldLabel) => ({
        xtype: 'tagfield',
        name,
        fieldLabel,
        allowBlank: false,
        queryMode: 'local',
        triggerOnClick: false, // Proxmox opens the list on focus, so the click would close it again
        selectOnFocus: false,
        anyMatch: true,
        filterPickList: true,
        growMax: 90,
        valueField: 'sid',
        displayField: 'label',
        labelTpl: '{sid}', // ExtJS encodes the label, but not the entries of the list
        listConfig: { getInnerTpl: () => '{label:htmlEncode}' },
        listeners: {
            // ExtJS clears the search text only if the chosen entry begins with it.
            select: (field) => {
                field.inputEl.dom.value = '';
            },
        },
    });

    // Each setting is the configuration of a form field, and is named like its option of `ha-manager policy`.
    const policyTypes = {
        order: {
            label: 'Start order',
            icon: 'fa fa-sort-numeric-asc',
            purpose: 'The guests start after others are ready, and stop before them.',
            settings: [
                guests('after', 'Start after'),
                choice('ready', 'Ready when', [
                    ['running', 'The guest runs'],
                    ['agent', 'Its guest agent answers'],
                ]),
                number('timeout', 'Timeout (s)', '300'),
            ],
        },
        health: {
            label: 'Health check',
            icon: 'fa fa-heartbeat',
            purpose: 'A guest that stops responding is killed and started again.',
            settings: [
                number('silence', 'Unresponsive for (s)', '120'),
                number('max-restarts', 'Restarts per hour', '3'),
                number('max-crashes', 'Move after crashes', 'Never'),
                number('move-after', 'Move without link or storage after (s)', 'Never'),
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
            purpose: 'A guest whose starts have failed is tried again, with growing pauses.',
            settings: [
                number('pause', 'First pause (s)', '60'),
                number('max-pause', 'Longest pause (s)', '3600'),
                number('tries', 'Attempts', 'Unlimited'),
            ],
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
            this.isNew = !policy.policy;
            this.heading = `${this.isNew ? 'Add' : 'Edit'}: ${type.label}`;
            this.submitText = this.isNew ? 'Add' : 'OK';
            this.fields = [
                paragraph(secondary(type.purpose)),
                { xtype: 'textfield', name: 'policy', fieldLabel: 'Name', allowBlank: false, disabled: !this.isNew },
                { xtype: 'checkbox', name: 'enable', fieldLabel: 'Enable', checked: !policy.disable },
                {
                    ...choice('scope', 'Applies to', scopes),
                    value: Object.keys(policy).find(isScope) ?? 'resources',
                    listeners: { change: () => this.showScope() },
                },
                guests('resources', 'Guests'),
                { xtype: 'textfield', name: 'tag', fieldLabel: 'Tag', allowBlank: false },
                { xtype: 'textfield', name: 'pool', fieldLabel: 'Pool', allowBlank: false },
                ...type.settings,
                { xtype: 'textfield', name: 'comment', fieldLabel: 'Comment' },
            ].map((field) => this.withValue(field));
            this.callParent();
            this.showScope();
            this.originalOptions = this.readOptions();
        },

        withValue: function (field) {
            const value = this.policy[field.name] ?? field.value;
            if (field.xtype !== 'tagfield') {
                return { ...field, value, readOnly: Boolean(field.rootOnly) && Proxmox.UserName !== 'root@pam' };
            }
            // The policy may name a guest that is no longer an HA resource. The field must not drop it silently.
            const chosen = value ? value.split(',') : [];
            const offered = [...new Set([...this.sids, ...chosen])].sort(format.compare);
            const data = offered.map((sid) => ({ sid, label: format.guest(sid) }));
            return { ...field, value: chosen, store: { fields: ['sid', 'label'], data } };
        },

        showScope: function () {
            for (const name of ['resources', 'tag', 'pool']) {
                const field = this.formPanel.getForm().findField(name);
                const isUnused = this.valueOfField('scope') !== name;
                field.setHidden(isUnused);
                field.setDisabled(isUnused);
            }
            this.updateSubmit();
        },

        // Returns the options that have a value in the form, as strings.
        readOptions: function () {
            const { policy: _name, enable, scope, ...values } = this.formPanel.getForm().getFieldValues();
            const options = { ...values, disable: enable ? '' : 1, all: scope === 'all' ? 1 : '' };
            const texts = Object.entries(options).map(([name, value]) => [name, String(value ?? '').trim()]);
            return Object.fromEntries(texts.filter(([, text]) => text !== ''));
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

// The dialogs for a fence device, and for the connection of one node to it.
{
    const { caution, encode, fenceForm, format, paragraph, request, showFenceTest } = PVEHAGo;
    const { changedSettings, settingField, settingOf, typedValue } = fenceForm;

    const devicePath = (name) => `fence-config/devices/${encodeURIComponent(name)}`;

    // What both dialogs share: a form that is made from the agent's metadata, Advanced, and Test.
    //
    // `listing` is the answer of the route for the devices, and `device` is one of them. A subclass defines
    // `agentFields`, which returns { basic, advanced }, and `change`, which returns the parameters for the routes.
    Ext.define('PVEHAGo.FenceSettingsDialog', {
        extend: 'PVEHAGo.Dialog',

        width: 640,
        help: 'tasks/fence-devices.md#add-a-device',

        initComponent: function () {
            this.fields = [...this.fields, this.section('basic'), { ...this.section('advanced'), hidden: true }];
            const toggle = (_box, shown) => {
                this.down('#advanced').setHidden(!shown);
                this.center();
            };
            this.extraButtons = [
                { xtype: 'checkbox', name: 'show-advanced', boxLabel: gettext('Advanced'), handler: toggle },
                { itemId: 'test', text: gettext('Test'), handler: () => this.test() },
            ];
            this.callParent();
        },

        section: (itemId) => ({ xtype: 'container', itemId, layout: 'anchor', defaults: { anchor: '100%' } }),

        // The result of a test does not hold for other settings.
        forgetTest: function () {
            this.notices.setNotices('test', []);
        },

        showPreview: function (agent) {
            const fields = this.agentFields(agent.parameters);
            Ext.suspendLayouts();
            for (const name of ['basic', 'advanced']) {
                this.down(`#${name}`).removeAll();
                this.down(`#${name}`).add(fields[name]);
            }
            Ext.resumeLayouts(true);
            this.forgetTest();
            for (const field of this.query('[parameter]')) {
                field.on('change', this.forgetTest, this);
            }
        },

        updateSubmit: function () {
            this.callParent();
            this.down('#test').setDisabled(this.testing || this.down('#submit').isDisabled());
        },

        save: function (options) {
            const { device, agent, ...change } = this.change();
            const params = { ...change, digest: this.listing.digest, ...options };
            if (agent) {
                return request('POST', 'fence-config/devices', { device, agent, ...params });
            }
            return request('PUT', devicePath(device), params);
        },

        submit: function () {
            return this.save({});
        },

        test: async function () {
            this.testing = true;
            this.updateSubmit();
            const change = this.change();
            await showFenceTest(this, async () => {
                await this.save({ 'dry-run': 1 }); // a task could not say which field is wrong
                return request('POST', 'fence-config/test', change);
            });
            if (this.destroyed) {
                return;
            }
            this.testing = false;
            this.down('#test').setDisabled(this.down('#submit').isDisabled()); // validating would remove the marks
            if (!Ext.Object.equals(change, this.change())) {
                this.forgetTest();
            }
        },
    });

    const agentChoice = (agents, onChange) => ({
        xtype: 'combobox',
        name: 'agent',
        fieldLabel: 'Fence agent',
        allowBlank: false,
        forceSelection: true,
        anyMatch: true,
        queryMode: 'local',
        valueField: 'agent',
        displayField: 'text',
        listConfig: { getInnerTpl: () => '{text:htmlEncode}' },
        store: {
            fields: ['agent', 'text'],
            data: agents.map(({ agent, hardware }) => ({ agent, text: hardware ? `${agent}: ${hardware}` : agent })),
        },
        value: agents[0].agent,
        listeners: { select: (field) => onChange(field.getValue()) },
    });

    const nameField = () => ({
        xtype: 'textfield',
        name: 'device',
        fieldLabel: 'Name',
        allowBlank: false,
        emptyText: 'For example ipmi, or pdu:1 and pdu:2 for two power supplies',
        regex: /^[\w-]+(:[1-9]\d?)?$/,
        regexText: "Use letters, digits and '_'. A part of a device ends with its number, as in pdu:2.",
    });

    const fixed = (fieldLabel, value) => ({ xtype: 'displayfield', fieldLabel, value: encode(value) });

    const wiringCaution = () =>
        caution('A wrong address or plug powers off another machine, and lets guests run twice. Check each one.');

    // Adds a device with one of `agents`, or changes `device`. Each node has a row for its address or plug.
    Ext.define('PVEHAGo.FenceDeviceEdit', {
        extend: 'PVEHAGo.FenceSettingsDialog',
        xtype: 'hagoFenceDeviceEdit',

        initComponent: function () {
            const { device, agents } = this;
            this.previewPath = `fence-config/agents/${device?.agent ?? agents[0].agent}`;
            if (device) {
                this.heading = `Edit: Fence device ${device.device}`;
                this.fields = [fixed('Fence agent', device.agent)];
            } else {
                this.heading = 'Add: Fence device';
                this.submitText = 'Add';
                this.fields = [nameField(), agentChoice(agents, (agent) => this.changeAgent(agent))];
            }
            this.callParent();
        },

        changeAgent: function (agent) {
            this.previewPath = `fence-config/agents/${agent}`;
            this.loadPreview();
        },

        agentFields: function (parameters) {
            const settings = this.device?.settings;
            const selector = parameters.find((parameter) => parameter.per_node);
            const shared = parameters.filter((parameter) => parameter !== selector || settingOf(settings, parameter));
            const fieldOf = (parameter) => ({ ...this.sharedField(parameter), ofDevice: true });
            return {
                basic: [...shared.filter(({ advanced }) => !advanced).map(fieldOf), ...this.nodeRows(parameters)],
                advanced: shared.filter(({ advanced }) => advanced).map(fieldOf),
            };
        },

        sharedField: function (parameter) {
            const field = settingField(parameter, { settings: this.device?.settings });
            if (this.device) {
                // The connections may have what the device lacks.
                return { ...field, allowBlank: field.allowBlank || !field.savedValue };
            }
            // The agents still default to IPMI 1.5, which most BMCs refuse.
            return parameter.name === 'lanplus' ? { ...field, checked: true } : field;
        },

        nodeRows: function (parameters) {
            const selector = parameters.find((parameter) => parameter.per_node);
            if (!selector) {
                return [paragraph('Use "Connect node" to say which nodes this device switches.')];
            }
            // Nodes share the login of a power switch, but each BMC may have its own password.
            const password = selector.name === 'ip' && parameters.find(({ name }) => name === 'password');
            return [
                paragraph(
                    `${selector.label} of each node. ${format.sentence(selector.description)} Leave it empty if the device does not switch the node.`,
                ),
                ...this.listing.nodes.map((node) => this.nodeRow(node, selector, password)),
                wiringCaution(),
            ];
        },

        connectionOf: function (node) {
            return this.device?.connections.find((connection) => connection.node === node);
        },

        nodeRow: function (node, selector, password) {
            const connection = this.connectionOf(node);
            const fieldOf = (parameter, hint) => {
                const field = settingField(parameter, { settings: connection?.settings, node });
                return {
                    ...field,
                    fieldLabel: encode(`${parameter.label} of ${node}`),
                    hideLabel: true,
                    allowBlank: true,
                    hint: field.triggers ? field.hint : hint,
                    flex: 1,
                };
            };
            const items = [
                fieldOf(selector, connection && !settingOf(connection.settings, selector) ? 'Connected' : ''),
            ];
            if (password) {
                items.push({ ...fieldOf(password, 'Own password, if different'), margin: '0 0 0 10' });
            }
            return { xtype: 'fieldcontainer', fieldLabel: encode(node), layout: 'hbox', node, items };
        },

        change: function () {
            const settings = changedSettings(this.query('[ofDevice]'));
            const disconnected = [];
            for (const row of this.query('fieldcontainer[node]')) {
                const [selector] = row.items.getRange();
                const changed = changedSettings(row.items.getRange());
                if (selector.savedValue && !typedValue(selector)) {
                    disconnected.push(row.node);
                } else if (changed.length > 0) {
                    settings.push(`node=${row.node}`, ...changed);
                }
            }
            return {
                device: this.device?.device ?? this.valueOfField('device'),
                ...(!this.device && { agent: this.valueOfField('agent') }),
                settings: settings.join('\n'),
                ...(disconnected.length > 0 && { disconnect: disconnected.join(',') }),
            };
        },
    });

    // Changes the connection of `node` to `device`, or creates it. Any setting of the device can be overridden here.
    Ext.define('PVEHAGo.FenceConnectionEdit', {
        extend: 'PVEHAGo.FenceSettingsDialog',
        xtype: 'hagoFenceConnectionEdit',

        initComponent: function () {
            const { device, node } = this;
            this.heading = `Connection of ${node} to ${device.device}`;
            this.previewPath = `fence-config/agents/${device.agent}`;
            this.fields = [paragraph('These settings apply to this node alone, in place of those of the device.')];
            this.callParent();
        },

        agentFields: function (parameters) {
            const { device, node } = this;
            const settings = device.connections.find((connection) => connection.node === node)?.settings;
            const fieldOf = (parameter) => settingField(parameter, { settings, node, inherited: device.settings });
            const isBasic = (parameter) => !parameter.advanced || settingOf(settings, parameter);
            return {
                basic: [...parameters.filter(isBasic).map(fieldOf), wiringCaution()],
                advanced: parameters.filter((parameter) => !isBasic(parameter)).map(fieldOf),
            };
        },

        change: function () {
            const settings = [`node=${this.node}`, ...changedSettings(this.query('[parameter]'))];
            return { device: this.device.device, settings: settings.join('\n') };
        },
    });

    PVEHAGo.fenceDevicePath = devicePath;
}

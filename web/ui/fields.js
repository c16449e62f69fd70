// The form fields that several dialogs have. Each function returns the configuration of one.
{
    const { format } = PVEHAGo;

    // `range` is [minimum, maximum], as the route has it. `emptyText` shows the default.
    const number = (name, fieldLabel, emptyText, [minValue, maxValue]) => ({
        xtype: 'numberfield',
        name,
        fieldLabel,
        emptyText,
        allowDecimals: false,
        minValue,
        maxValue,
    });

    // `entries` is a list of [value, label], of which the first is the default.
    const choice = (name, fieldLabel, entries) => ({
        xtype: 'combobox',
        name,
        fieldLabel,
        store: entries,
        value: entries[0][0],
        editable: false,
    });

    // The default value of a checked box is "on", which is no boolean for the API.
    const checkbox = (name, fieldLabel, boxLabel) => ({
        xtype: 'checkbox',
        name,
        fieldLabel,
        boxLabel,
        inputValue: '1',
    });

    // The name of a policy or a rule.
    const identifier = (name) => ({
        xtype: 'textfield',
        name,
        fieldLabel: 'Name',
        allowBlank: false,
        regex: /^[a-zA-Z][a-zA-Z0-9_-]+$/,
        regexText: 'A name has at least two letters, digits, hyphens or underscores, and begins with a letter.',
    });

    // A field that has to repeat the name of a node, before something is done to it that cannot be undone.
    const safeguard = (node) => ({
        xtype: 'textfield',
        name: 'confirm',
        fieldLabel: PVEHAGo.encode(`Type the name of the node (${node})`),
        labelWidth: 300,
        validator: (value) => value === node || 'This is not the name of the node.',
    });

    const labelledStore = (values, labelOf) => ({
        fields: ['value', 'label'],
        data: [...new Set(values)].sort(format.compare).map((value) => ({ value, label: labelOf(value) })),
    });

    // ExtJS does not encode the entries of a list.
    const labelledList = {
        queryMode: 'local',
        valueField: 'value',
        displayField: 'label',
        anyMatch: true,
        listConfig: { getInnerTpl: () => '{label:htmlEncode}' },
    };

    // One of some names.
    const oneOf = (name, fieldLabel, values) => ({
        ...labelledList,
        xtype: 'combobox',
        name,
        fieldLabel,
        store: labelledStore(values, String),
    });

    // Several of some values, in the order in which they are chosen.
    const someOf = (name, fieldLabel, values, labelOf = String) => ({
        ...labelledList,
        xtype: 'tagfield',
        name,
        fieldLabel,
        store: labelledStore(values, labelOf),
        triggerOnClick: false, // Proxmox opens the list on focus, so the click would close it again
        selectOnFocus: false,
        filterPickList: true,
        growMax: 90,
        listeners: {
            // ExtJS clears the search text only if the chosen entry begins with it.
            select: (field) => {
                field.inputEl.dom.value = '';
            },
        },
    });

    const guests = (name, fieldLabel, sids) => someOf(name, fieldLabel, sids, format.guest);

    // Returns the values of a form as the parameters of a route, without those that are empty or unchecked.
    const parametersOf = (values) => {
        const textOf = (value) => (value === true ? '1' : String(value === false ? '' : (value ?? '')).trim());
        const texts = Object.entries(values).map(([name, value]) => [name, textOf(value)]);
        return Object.fromEntries(texts.filter(([, text]) => text !== ''));
    };

    // Returns the entries of Proxmox's resource tree that have one of the types.
    const resources = (...types) =>
        PVE.data.ResourceStore.getRange()
            .map(({ data }) => data)
            .filter(({ type }) => types.includes(type));

    const allGuests = () =>
        resources('qemu', 'lxc')
            .filter(({ template }) => !template)
            .map(format.sid);

    const allNodes = () => resources('node').map(({ node }) => node);

    PVEHAGo.fields = { number, choice, checkbox, identifier, safeguard, oneOf, someOf, guests, labelledStore };
    Object.assign(PVEHAGo, { parametersOf, resources, allGuests, allNodes });
}

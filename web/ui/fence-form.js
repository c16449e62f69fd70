// The fields for the settings of a fence agent. They are made from the agent's metadata.
//
// A dialog sends only the fields that have changed. A password therefore stays as it is unless a new one is typed, and
// never has to reach the browser.
{
    const { encode, fields } = PVEHAGo;

    // This is the name under which the routes report a problem with a setting.
    const fieldName = (parameter, node) => (node ? `${parameter.name}-of-${node}` : parameter.name);

    const settingOf = (settings, parameter) => settings?.find(({ name }) => name === parameter.name);

    // A field for a value that is set but not shown. Its trigger marks the value for removal.
    const hiddenValue = () => ({
        hint: 'Unchanged',
        triggers: {
            clear: {
                cls: 'x-form-clear-trigger',
                tooltip: 'Remove this setting',
                handler: (field) => {
                    field.removesValue = !field.removesValue;
                    field.setValue('');
                    field.setEmptyText(field.removesValue ? 'Will be removed' : 'Unchanged');
                },
            },
        },
    });

    const inputOf = (parameter, value) => {
        switch (parameter.type) {
            case 'boolean':
                return { xtype: 'checkbox', checked: value === '1', boxLabel: encode(parameter.description) };
            case 'select':
                return { ...fields.oneOf(parameter.name, parameter.label, parameter.choices ?? []), value };
            case 'integer':
                return { xtype: 'textfield', regex: /^\d+$/, regexText: 'Enter a whole number.', value };
            case 'second':
                return { xtype: 'textfield', regex: /^\d+(\.\d+)?$/, regexText: 'Enter the seconds.', value };
            default:
                return { xtype: 'textfield', value };
        }
    };

    const describeInput = (field) => {
        field.inputEl.set({ 'data-qtip': encode(field.parameter.description) });
        if (field.hint && !field.isCheckbox) {
            field.setEmptyText(field.hint); // ExtJS 6 would render the option emptyText as HTML
        }
        if (field.parameter.secret) {
            field.inputEl.set({ autocomplete: 'new-password' }); // or the browser fills in the login of Proxmox VE
        }
    };

    // Returns the configuration of the field for a parameter. `settings` are the saved ones. The field of a `node`
    // overrides the settings of its device, which are `inherited`.
    const settingField = (parameter, { settings, node, inherited }) => {
        const own = settingOf(settings, parameter);
        const shared = settingOf(inherited, parameter);
        const fallback = shared ? (shared.value ?? 'As for the device') : parameter.default;
        const isFlag = parameter.type === 'boolean';
        const value = own?.value ?? (isFlag ? fallback : '');
        return {
            hint: fallback ?? (parameter.required ? parameter.description : undefined),
            ...(own?.hidden ? { xtype: 'textfield', ...hiddenValue() } : inputOf(parameter, value)),
            name: fieldName(parameter, node),
            fieldLabel: encode(parameter.label),
            parameter,
            allowBlank: !parameter.required || Boolean(own?.hidden || shared),
            ...(parameter.secret && { inputType: 'password' }),
            savedValue: own?.hidden ? '' : value,
            listeners: { afterrender: describeInput },
        };
    };

    const typedValue = (field) => {
        if (field.isCheckbox) {
            return field.getValue() ? '1' : '0';
        }
        const text = String(field.getValue() ?? '');
        return field.parameter.secret ? text : text.trim();
    };

    // Returns the lines KEY=VALUE for the fields that have changed.
    const changedSettings = (inputs) =>
        inputs
            .filter((field) => field.removesValue || typedValue(field) !== field.savedValue)
            .map((field) => `${field.parameter.name}=${typedValue(field)}`);

    // Returns the text for the settings of a listing.
    const settingsText = (settings) =>
        settings.map(({ name, value, hidden }) => `${name}=${hidden ? '(hidden)' : value}`).join(' ');

    PVEHAGo.fenceForm = { settingField, settingOf, typedValue, changedSettings, settingsText };
}

// Datacenter > HA > Fencing > Options: the fencing mode and the fence options. The route describes each of them.
{
    const { caution, encode, paragraph, request, secondary, warningNotice } = PVEHAGo;

    // The entry of a list that removes the option from its file.
    const useDefault = '__default__';

    const textOf = (option, value) => {
        if (option.type === 'boolean') {
            return gettext(value === '1' ? 'Yes' : 'No');
        }
        if (value === '0' && option.zero) {
            return option.zero;
        }
        return option.unit ? `${value} ${option.unit}` : value;
    };

    const defaultText = (option) => `${gettext('Default')} (${textOf(option, option.default)})`;

    const inputOf = (option) => {
        if (option.type === 'integer') {
            return {
                xtype: 'numberfield',
                allowDecimals: false,
                minValue: option.minimum,
                maxValue: option.maximum,
                emptyText: encode(defaultText(option)),
                value: option.set ? Number(option.value) : undefined,
            };
        }
        const choices = (option.choices ?? ['1', '0']).map((value) => [value, encode(textOf(option, value))]);
        return {
            xtype: 'combobox',
            editable: false,
            store: [[useDefault, encode(defaultText(option))], ...choices],
            value: option.set ? option.value : useDefault,
        };
    };

    const helpOf = ({ name }) => {
        if (name === 'mode') {
            return 'tasks/fence-devices.md#choose-the-fencing-mode';
        }
        return name.includes('isolation') ? 'tasks/isolation.md' : 'reference/fence-devices.md#options';
    };

    Ext.define('PVEHAGo.FenceOptions', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoFenceOptions',

        build: function () {
            const options = Ext.widget('hagoGrid', {
                itemId: 'options',
                flex: 1,
                hideHeaders: true,
                keyOf: ({ name }) => name,
                tbar: [{ text: 'Edit', changes: ['Sys.Modify'], isDefault: true, onRow: (row) => this.edit(row) }],
                columns: [
                    { text: 'Option', width: 200, cell: ({ label }) => label },
                    {
                        text: 'Value',
                        flex: 1,
                        cell: (option) => (option.set ? textOf(option, option.value) : defaultText(option)),
                    },
                    { text: 'Name', width: 190, cell: ({ name }) => secondary(name) },
                ],
            });
            this.addSource({
                path: 'fence-config/options',
                subject: 'the fence options',
                interval: 15,
                grids: [options],
                onData: (listing) => {
                    this.digest = listing.digest;
                    options.setRows(listing.options);
                    this.notices.setNotices('file', listing.problems.map(warningNotice));
                },
            });
            return [options];
        },

        edit: function (option) {
            const { digest } = this;
            const { name, label, unit } = option;
            const field = { name, fieldLabel: encode(unit ? `${label} (${unit})` : label), labelWidth: 220 };
            const dialog = Ext.widget('hagoDialog', {
                heading: `Edit: ${label}`,
                help: helpOf(option),
                defaultFocus: 'field',
                fields: [
                    { ...field, ...inputOf(option) },
                    paragraph(option.description),
                    ...(option.caution ? [caution(option.caution)] : []),
                ],
                submit: () => {
                    const value = dialog.valueOfField(name) ?? useDefault;
                    const change = value === useDefault ? { delete: name } : { [name]: value };
                    return request('PUT', 'fence-config/options', { ...change, digest });
                },
                onDone: (outcome) => this.onChanged(option, outcome),
            });
        },

        // The dialog has already shown the caution of the option.
        onChanged: function (option, { warnings = [] }) {
            if (!this.destroyed) {
                const shown = warnings.filter((text) => text !== `${option.name}: ${option.caution}`);
                this.notices.setNotices('change', shown.map(warningNotice));
                this.reload();
            }
        },
    });
}

// A grid of plain objects.
//
// Each column has a function `cell`, which returns text or markup for a row, and optionally `sortBy`. A toolbar
// button can have `onRow`, which is called with the selected row, and `enabledFor`. A button with `changes` stays
// disabled for users who lack those permissions (see `permits`), and one marked `isDefault` also reacts to a double
// click. The entries of a button's menu have the same options.
{
    const { badge, encode, format, permits } = PVEHAGo;

    const extColumn = ({ cell: _cell, sortBy, text, ...config }, index) => ({
        text: text && gettext(text),
        menuDisabled: true,
        dataIndex: `cell${index}`,
        renderer: Ext.identityFn,
        sortable: Boolean(sortBy),
        ...(sortBy && { sorter: { sorterFn: (a, b) => format.compare(sortBy(a.data.row), sortBy(b.data.row)) } }),
        ...config,
    });

    Ext.define('PVEHAGo.Grid', {
        extend: 'Ext.grid.Panel',
        xtype: 'hagoGrid',

        border: false,

        // Identifies a row across updates, so that it stays selected.
        keyOf: (row) => JSON.stringify(row),

        whenEmpty: '',

        initComponent: function () {
            this.cellFunctions = this.columns.map((column) => column.cell);
            this.columns = this.columns.map(extColumn);
            this.store = { fields: ['row'], data: [] };
            this.emptyText = encode(badge('busy', 'Loading...'));
            this.viewConfig = { deferEmptyText: false, enableTextSelection: true, preserveScrollOnRefresh: true };
            this.callParent();

            for (const button of this.query('button[text], menuitem[text]')) {
                button.setText(gettext(button.text));
            }
            for (const button of this.query('[onRow]')) {
                button.on('click', () => button.onRow(this.selectedRow()));
            }
            this.on('selectionchange', this.updateButtons, this);
            this.on('itemdblclick', () => this.down('button[isDefault]:not([disabled])')?.onRow(this.selectedRow()));
            this.updateButtons();
        },

        selectedRow: function () {
            return this.getSelection()[0]?.data.row;
        },

        selectRow: function (row) {
            const record = this.recordOf(row);
            if (record) {
                this.ensureVisible(record, { select: true });
            }
        },

        recordOf: function (row) {
            const key = this.keyOf(row);
            return this.store.getRange().find((record) => this.keyOf(record.data.row) === key);
        },

        updateButtons: function () {
            const row = this.selectedRow();
            for (const button of this.query('[onRow], [changes], [enabledFor]')) {
                const permitted = !button.changes || permits(button.changes);
                const lacksRow = button.onRow && !row;
                const applicable = !lacksRow && (!button.enabledFor || button.enabledFor(row));
                button.setDisabled(!(permitted && applicable));
            }
        },

        setRows: function (rows, whenEmpty = this.whenEmpty) {
            // The cells are computed here and not in renderers. An exception in a renderer would leave the layout
            // of the whole page suspended, including Proxmox's own panels.
            const records = rows.map((row) => {
                const cells = this.cellFunctions.map((cell, index) => [`cell${index}`, encode(cell(row))]);
                return { row, ...Object.fromEntries(cells) };
            });
            const content = JSON.stringify([records, whenEmpty]);
            if (content === this.shownContent) {
                return;
            }
            this.shownContent = content;

            const selected = this.selectedRow();
            this.getView().emptyText = `<div class="x-grid-empty">${encode(whenEmpty)}</div>`;
            this.store.loadData(records);
            const successor = selected && this.recordOf(selected);
            if (successor) {
                this.getSelectionModel().select(successor);
            }
            this.updateButtons();
        },

        // Replaces the loading indicator after a failure. Rows that were loaded earlier stay.
        showUnavailable: function () {
            if (this.store.getCount() === 0) {
                this.setRows([], 'Not available.');
            }
        },
    });

    // Returns a heading for a toolbar, which saves the height of a separate panel header.
    PVEHAGo.toolbarTitle = (text) => ({ xtype: 'tbtext', cls: 'hago-title', html: encode(text) });
}

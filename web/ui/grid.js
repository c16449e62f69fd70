// A grid of plain objects.
//
// Each column has a function `cell`, which returns text or markup for a row, and optionally `sortBy`. A toolbar
// button can have `onRow`, which is called with the selected row, and `enabledFor`. A button with `changes` stays
// disabled for users who lack those permissions (see `permits`), and one marked `isDefault` also reacts to a double
// click. The entries of a button's menu have the same options.
{
    const { badge, encode, format, permits } = PVEHAGo;

    // The time from the press of a mouse button in which a click or a double click is completed.
    const clickMilliseconds = 700;

    const extColumn = ({ cell: _cell, sortBy, text, ...config }, index) => ({
        text: text && gettext(text),
        menuDisabled: true,
        dataIndex: `cell${index}`,
        renderer: Ext.identityFn,
        sortable: Boolean(sortBy),
        ...(sortBy && { sorter: { sorterFn: (a, b) => format.compare(sortBy(a.data.row), sortBy(b.data.row)) } }),
        ...config,
    });

    // Makes the buttons in a container act on the row that `currentRow` returns. Returns a function that enables those
    // that apply now.
    const bindButtons = (container, currentRow) => {
        for (const button of container.query('button[text], menuitem[text]')) {
            button.setText(gettext(button.text));
        }
        for (const button of container.query('[onRow]')) {
            button.on('click', () => button.onRow(currentRow()));
        }
        const update = () => {
            const row = currentRow();
            for (const button of container.query('[onRow], [changes], [enabledFor]')) {
                const permitted = !button.changes || permits(button.changes);
                const lacksRow = button.onRow && !row;
                const applicable = !lacksRow && (!button.enabledFor || button.enabledFor(row));
                button.setDisabled(!(permitted && applicable));
            }
        };
        update();
        return update;
    };

    Ext.define('PVEHAGo.Grid', {
        extend: 'Ext.grid.Panel',
        xtype: 'hagoGrid',

        border: false,

        // Identifies a row across updates, so that it stays selected.
        keyOf: (row) => JSON.stringify(row),

        whenEmpty: '',

        // Optionally returns text or markup that is shown below a row, across all columns.
        notesOf: undefined,

        // Called with a row and the index of a button in it, if the cells have buttons of the class hago-action.
        onAction: undefined,

        initComponent: function () {
            this.cellFunctions = this.columns.map((column) => column.cell);
            this.columns = this.columns.map(extColumn);
            this.store = { fields: ['row'], data: [] };
            if (this.notesOf) {
                const getAdditionalData = ({ notes }) => ({
                    rowBody: notes,
                    rowBodyCls: notes ? '' : 'x-grid-row-body-hidden',
                });
                this.features = [{ ftype: 'rowbody', getAdditionalData }];
            }
            this.emptyText = encode(badge('busy', 'Loading...'));
            this.viewConfig = { deferEmptyText: false, enableTextSelection: true, preserveScrollOnRefresh: true };
            this.callParent();

            this.updateButtons = bindButtons(this, () => this.selectedRow());
            this.on('selectionchange', () => this.updateButtons());
            this.on('itemdblclick', (_view, record) => this.onOpen(record.data.row));
            this.on('itemclick', this.onItemClick, this);
            this.on('beforeitemmousedown', () => this.holdRows());
        },

        onOpen: function (row) {
            this.down('button[isDefault]:not([disabled])')?.onRow(row);
        },

        onItemClick: function (_view, record, item, _index, event) {
            const button = event.getTarget('.hago-action');
            if (button) {
                this.onAction(record.data.row, [...item.querySelectorAll('.hago-action')].indexOf(button));
            }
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

        setRows: function (rows, whenEmpty = this.whenEmpty) {
            // The cells are computed here and not in renderers. An exception in a renderer would leave the layout
            // of the whole page suspended, including Proxmox's own panels.
            const records = rows.map((row) => {
                const cells = this.cellFunctions.map((cell, index) => [`cell${index}`, encode(cell(row))]);
                return { row, notes: encode(this.notesOf?.(row)), ...Object.fromEntries(cells) };
            });
            const content = JSON.stringify([records, whenEmpty]);
            if (content === this.shownContent) {
                return;
            }
            this.shownContent = content;
            this.nextRows = { records, whenEmpty };
            this.showNextRows();
        },

        // A browser drops a click whose element has been replaced since the button was pressed.
        holdRows: function () {
            clearTimeout(this.holdTimer);
            this.holdTimer = setTimeout(() => {
                this.holdTimer = undefined;
                this.showNextRows();
            }, clickMilliseconds);
        },

        showNextRows: function () {
            if (!this.nextRows || this.holdTimer || this.destroyed) {
                return;
            }
            const { records, whenEmpty } = this.nextRows;
            this.nextRows = undefined;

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

    PVEHAGo.bindButtons = bindButtons;
}

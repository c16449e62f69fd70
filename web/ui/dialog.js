// A modal form that makes one change. If the change is refused, it stays open and shows the reason.
//
// A dialog defines `submit`, which returns a promise, and may define `onDone`, which receives the result.
{
    const { encode, request } = PVEHAGo;

    Ext.define('PVEHAGo.Dialog', {
        extend: 'Ext.window.Window',
        xtype: 'hagoDialog',

        autoShow: true,
        modal: true,
        resizable: false,
        constrain: true,
        width: 560,
        layout: 'fit',
        defaultFocus: 'textfield:not([disabled])',

        heading: '',
        submitText: 'OK',
        fields: undefined,

        // The route of a preview that has to be shown before the change can be made. `showPreview` gets its data.
        previewPath: undefined,
        previewParams: undefined,

        initComponent: function () {
            this.title = encode(this.heading);
            this.maxHeight = Ext.getBody().getViewSize().height - 20;
            this.notices = Ext.widget('hagoNotices', { dock: 'top' });
            this.dockedItems = [this.notices];
            this.formPanel = Ext.widget('form', {
                border: false,
                bodyPadding: 10,
                scrollable: 'y',
                fieldDefaults: { labelWidth: 150, anchor: '100%' },
                items: this.fields,
            });
            this.items = [this.formPanel];
            this.buttons = [
                { itemId: 'submit', text: this.submitText, hidden: !this.submit, handler: () => this.onSubmit() },
                { itemId: 'cancel', text: this.submit ? 'Cancel' : 'Close', handler: () => this.close() },
            ];
            this.callParent();

            this.blocked = Boolean(this.previewPath);
            this.formPanel.on('validitychange', this.updateSubmit, this);
            this.updateSubmit();
            if (this.previewPath) {
                this.on('show', this.loadPreview, this, { single: true });
            }
        },

        valueOfField: function (name) {
            return this.formPanel.getForm().findField(name).getValue();
        },

        updateSubmit: function () {
            this.down('#submit').setDisabled(this.blocked || this.formPanel.getForm().hasInvalidField());
        },

        showError: function (error) {
            if (this.destroyed) {
                Ext.Msg.alert('Error', encode(error.message));
            } else {
                this.notices.setNotices('call', [{ level: 'critical', text: error.message }]);
            }
        },

        loadPreview: async function () {
            this.notices.setNotices('call', [{ level: 'busy', text: 'Loading...' }]);
            try {
                const preview = await request('GET', this.previewPath, this.previewParams);
                if (this.destroyed) {
                    return;
                }
                this.notices.setNotices('call', []);
                this.showPreview(preview);
                this.blocked = false;
                this.updateSubmit();
                this.center();
            } catch (error) {
                this.showError(error);
            }
        },

        onSubmit: async function () {
            if (this.blocked || !this.formPanel.isValid()) {
                return;
            }
            const { onDone } = this; // the user may close the dialog during the call
            this.blocked = true;
            this.updateSubmit();
            this.notices.setNotices('call', [{ level: 'busy', text: 'Please wait...' }]);
            try {
                const result = await this.submit();
                Ext.destroy(this);
                onDone?.(result);
            } catch (error) {
                this.showError(error);
            }
            if (!this.destroyed) {
                this.blocked = false;
                this.updateSubmit();
            }
        },
    });

    // Returns the configuration of a paragraph in a dialog.
    PVEHAGo.paragraph = (content) => ({ xtype: 'component', margin: '0 0 10', html: encode(content) });
}

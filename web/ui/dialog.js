// A modal form that makes one change. If the change is refused, it stays open, shows the reason, and marks the fields
// whose parameters were wrong. A field has the name of its parameter.
//
// A dialog defines `submit`, which returns a promise, and may define `onDone`, which receives the result.
{
    const { badge, busyStatus, encode, format, helpButton, request } = PVEHAGo;

    const retryMilliseconds = 2000;

    // A menu that has opened a dialog closes within this time, and gives the focus back to its button.
    const menuMilliseconds = 50;

    // A call that has failed with one of these would fail again: a wrong parameter, no permission, no such route.
    const lastingFailures = [400, 401, 403, 501];

    const pause = () => new Promise((resolve) => setTimeout(resolve, retryMilliseconds));

    // Labels that Proxmox's own dialogs have too, such as "Name", appear in the user's language.
    const translated = (field) => (field?.fieldLabel ? { ...field, fieldLabel: gettext(field.fieldLabel) } : field);

    Ext.define('PVEHAGo.Dialog', {
        extend: 'Ext.window.Window',
        xtype: 'hagoDialog',

        autoShow: true,
        modal: true,
        resizable: false,
        constrain: true,
        width: 560,
        layout: 'fit',
        defaultFocus: 'textfield:not([disabled]):not([readOnly])',
        referenceHolder: true,
        defaultButton: 'submit',

        heading: '',
        submitText: 'OK',
        cancelText: undefined,
        fields: undefined,
        // The page of the manual, such as "tasks/web.md#the-panels".
        help: undefined,
        // Further buttons, which come before the one that submits.
        extraButtons: undefined,

        // The route of a preview that has to be shown before the change can be made. `showPreview` gets its data,
        // and forbids the change by returning false. `previewParams` is an object, or a method that returns one.
        // A preview that needs several calls is made by the method `fetchPreview` instead.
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
                items: Ext.Array.from(this.fields).map(translated),
            });
            this.items = [this.formPanel];
            this.buttons = this.footerButtons();
            this.callParent();

            this.previewNumber = 0;
            this.blocked = Boolean(this.showPreview);
            this.formPanel.on('validitychange', this.updateSubmit, this);
            this.on('show', this.reclaimFocus, this, { delay: menuMilliseconds });
            this.on('resize', () => this.doConstrain());
            this.updateSubmit();
            if (this.showPreview) {
                this.on('show', this.loadPreview, this, { single: true });
            }
        },

        reclaimFocus: function () {
            const isInFront = !this.destroyed && Ext.WindowManager.getActive() === this;
            if (isInFront && !this.el.contains(document.activeElement)) {
                this.focus();
            }
        },

        footerButtons: function () {
            const submit = {
                itemId: 'submit',
                reference: 'submit',
                text: gettext(this.submitText),
                hidden: !this.submit,
                handler: () => this.onSubmit(),
            };
            const cancelText = gettext(this.cancelText ?? (this.submit ? 'Cancel' : 'Close'));
            const cancel = { itemId: 'cancel', text: cancelText, handler: () => this.close() };
            const help = this.help ? [helpButton(this.help), '->'] : [];
            return [...help, ...(this.extraButtons ?? []), submit, cancel];
        },

        fieldNamed: function (name) {
            return this.formPanel.getForm().findField(name);
        },

        valueOfField: function (name) {
            return this.fieldNamed(name).getValue();
        },

        // Returns the values of the form as the parameters of a route.
        parameters: function () {
            return PVEHAGo.parametersOf(this.formPanel.getForm().getFieldValues());
        },

        // As in Proxmox's dialogs, this marks the fields that are wrong. A field notices typing after a delay, and would
        // stay marked if it had its former value again by then, so it has to notice first.
        validateFields: function () {
            for (const field of this.formPanel.getForm().getFields().getRange()) {
                field.checkChange();
            }
            return this.formPanel.isValid();
        },

        updateSubmit: function () {
            const isValid = this.validateFields();
            this.down('#submit').setDisabled(this.blocked || !isValid);
        },

        showBusy: function (text) {
            this.notices.setNotices('call', [{ level: 'busy', text }]);
        },

        showError: function (error) {
            if (this.destroyed) {
                Ext.Msg.alert(gettext('Error'), encode(error.message));
                return;
            }
            const problems = Object.entries(error.problems ?? {}).map(([name, text]) => this.markProblem(name, text));
            this.notices.setNotices('call', [{ level: 'critical', text: problems.join('\n') || error.message }]);
        },

        // Marks the field of a parameter, and returns the problem with the label of that field.
        markProblem: function (name, text) {
            const field = this.fieldNamed(name);
            field?.markInvalid(encode(text));
            const label = field?.fieldLabel ? Ext.String.htmlDecode(field.fieldLabel) : name;
            return `${label}: ${text.trim()}`;
        },

        fetchPreview: function () {
            const params = Ext.isFunction(this.previewParams) ? this.previewParams() : this.previewParams;
            return request('GET', this.previewPath, params);
        },

        // Loads the preview, and tries again until that succeeds. A later call replaces an earlier one.
        loadPreview: async function () {
            const number = ++this.previewNumber;
            const isWanted = () => !this.destroyed && number === this.previewNumber;
            this.blocked = true;
            this.updateSubmit();
            this.showBusy('Loading...');
            while (isWanted()) {
                try {
                    const preview = await this.fetchPreview(isWanted);
                    if (isWanted()) {
                        this.acceptPreview(preview);
                    }
                    return;
                } catch (error) {
                    if (!isWanted()) {
                        return;
                    }
                    this.showError(error);
                    if (lastingFailures.includes(error.status)) {
                        return;
                    }
                    const text = `${format.sentence(error.message)} Trying again...`;
                    this.notices.setNotices('call', [{ level: 'critical', text }]);
                }
                await pause();
            }
        },

        acceptPreview: function (preview) {
            this.notices.setNotices('call', []);
            this.blocked = this.showPreview(preview) === false;
            this.updateSubmit();
            this.center();
        },

        // Repeats the change for as long as the node is busy and the dialog is open.
        submitPatiently: async function () {
            for (;;) {
                try {
                    return await this.submit();
                } catch (error) {
                    if (error.status !== busyStatus || this.destroyed) {
                        throw error;
                    }
                    this.showBusy(`${Proxmox.NodeName} is busy. Trying again...`);
                    await pause();
                    if (this.destroyed) {
                        throw error;
                    }
                }
            }
        },

        onSubmit: async function () {
            const isValid = this.validateFields(); // first, because a changed field may need a new preview
            if (!isValid || this.blocked || !this.submit) {
                return;
            }
            const { onDone } = this; // the user may close the dialog during the call
            this.blocked = true;
            this.updateSubmit();
            this.showBusy('Please wait...');
            try {
                const result = await this.submitPatiently();
                Ext.destroy(this);
                onDone?.(result);
            } catch (error) {
                if (!this.destroyed) {
                    this.blocked = false;
                    this.updateSubmit(); // first, because it removes the marks
                }
                this.showError(error);
            }
        },
    });

    // Returns the configuration of a paragraph in a dialog.
    const paragraph = (content) => ({ xtype: 'component', margin: '0 0 10', html: encode(content) });

    // Returns a paragraph about a danger of the change.
    const caution = (text) => ({ ...paragraph(badge('warning', text)), cls: 'hago-caution' });

    // Opens Proxmox's window with the log of a task.
    const showTask = (upid) => Ext.create('Proxmox.window.TaskViewer', { upid }).show();

    // Opens a dialog whose change is a Proxmox task. It shows the log of that task, and then calls `onDone`.
    // Such a change moves or stops guests, so Enter in a field does not submit it.
    const taskDialog = (onDone, config) =>
        Ext.widget({
            xtype: 'hagoDialog',
            defaultButton: null,
            defaultFocus: '#cancel',
            ...config,
            onDone: (upid) => {
                showTask(upid);
                onDone?.();
            },
        });

    Object.assign(PVEHAGo, { paragraph, caution, showTask, taskDialog });
}

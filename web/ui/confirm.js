// The dialog for `ha-manager fence confirm`.
//
// A false confirmation lets guests run twice. The dialog therefore shows the warnings of the command itself, and
// cannot be submitted until they have loaded and the user has typed the name of the node.
{
    const { encode, format, html, lines, properties, request } = PVEHAGo;

    const maxNamed = 12;
    const notYetMilliseconds = 5000;

    const consequences = ({ recovered, staying, warnings, disarmed }) => {
        const moving = recovered.map(({ sid }) => format.guest(sid));
        const left = staying.map(({ sid, reason }) => `${format.guest(sid)}: ${reason}`);
        return [
            html`<div class="hago-warnings hago-critical">${lines(warnings)}</div>`,
            properties([
                ['Will be recovered', format.some(moving, maxNamed) || 'No guest at the moment'],
                ['When', disarmed && 'Once HA is armed again'],
                ['Will stay', format.some(left, maxNamed)],
            ]),
        ];
    };

    PVEHAGo.confirmNodeIsOff = (node, onDone) => {
        const path = `fence/${encodeURIComponent(node)}/confirm`;
        Ext.widget('hagoDialog', {
            heading: `Confirm that ${node} is off`,
            submitText: 'Confirm node is off',
            width: 620,
            help: 'tasks/troubleshooting.md#confirm-that-a-node-is-off',
            fields: [{ xtype: 'component', itemId: 'consequences', margin: '0 0 10' }, PVEHAGo.fields.safeguard(node)],
            previewPath: path,
            showPreview(preview) {
                this.down('#consequences').setHtml(encode(consequences(preview)));
                if (preview.not_yet) {
                    setTimeout(() => this.destroyed || this.loadPreview(), notYetMilliseconds);
                }
                return !preview.not_yet;
            },
            submit() {
                return request('POST', path, { confirm: this.valueOfField('confirm') });
            },
            onDone: () => {
                Ext.Msg.show({
                    title: encode(`${node} is confirmed off`),
                    message:
                        'This holds until the node is seen again. The HA status page shows any guest that still waits.',
                    icon: Ext.Msg.INFO,
                    buttons: Ext.Msg.OK,
                });
                onDone();
            },
        });
    };
}

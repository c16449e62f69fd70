// The dialog for `ha-manager fence drill`. It shows the dry run, and can be submitted only if nothing blocks that.
{
    const { encode, fields, format, html, lines, permits, request, taskDialog } = PVEHAGo;

    const drillPath = (node) => `fence/${encodeURIComponent(node)}/drill`;

    const usesDevice = (connection) => connection?.drill === 'switch-off';

    const textNotice = (level, texts) => texts.length > 0 && { level, text: lines(texts.map(format.prose)) };

    Ext.define('PVEHAGo.FenceDrill', {
        extend: 'PVEHAGo.Dialog',
        xtype: 'hagoFenceDrill',

        width: 640,
        submitText: 'Begin drill',
        help: 'tasks/fence-devices.md#prove-the-wiring',

        node: undefined,
        // Those of the node, as in the fencing status. The first is chosen in advance.
        connections: undefined,

        initComponent: function () {
            const devices = this.connections.map(({ device }) => device);
            this.heading = `Fence drill of ${this.node}`;
            this.fields = [
                {
                    ...fields.oneOf('device', 'Fence device', devices),
                    value: devices[0],
                    editable: false,
                    labelWidth: 300,
                    listeners: { change: () => this.loadPreview() },
                },
                { xtype: 'component', itemId: 'steps', margin: '0 0 10' },
                fields.safeguard(this.node),
            ];
            this.callParent();
        },

        switchesOff: function () {
            return usesDevice(this.connections.find(({ device }) => device === this.valueOfField('device')));
        },

        fetchPreview: async function () {
            const params = { device: this.valueOfField('device'), 'switch-off': Number(this.switchesOff()) };
            const { drain } = await request('GET', 'status');
            const plan = await request('GET', drillPath(this.node), params);
            return { ...plan, isDrained: drain?.node === this.node && drain.state === 'drained' };
        },

        showPreview: function (plan) {
            const switchesOff = this.switchesOff();
            const steps = plan.steps.map((step) => html`<li>${format.prose(step)}</li>`);
            const warnings = lines(plan.warnings.map(format.prose));
            const level = switchesOff ? 'critical' : 'warning';
            const box = warnings.length > 0 && html`<div class="hago-warnings hago-${level}">${warnings}</div>`;
            this.down('#steps').setHtml(encode([html`<ol class="hago-steps">${steps}</ol>`, box]));
            this.down('#submit').setText(encode(switchesOff ? `Switch ${this.node} off` : this.submitText));

            const obstacle = this.obstacleNotice(plan);
            this.notices.setNotices('result', [obstacle]);
            return !obstacle;
        },

        // The dry run has the last word. The cases before it have their own remedy in the browser.
        obstacleNotice: function ({ isDrained, blockers }) {
            const { node } = this;
            if (this.switchesOff() && !permits('root')) {
                return textNotice('critical', [
                    'This device can only be proven by using it, which only root@pam may do',
                ]);
            }
            if (node === Proxmox.NodeName) {
                return textNotice('critical', [
                    `${node} is off during its drill. Use the web interface of another node`,
                ]);
            }
            if (!isDrained) {
                const actions = [{ label: `Drain ${node}`, handler: () => this.drainFirst() }];
                return { level: 'critical', text: `${node} has to be drained first.`, actions };
            }
            return textNotice('critical', blockers);
        },

        drainFirst: function () {
            const { node } = this;
            this.close();
            PVEHAGo.drainNode(node);
        },

        submit: function () {
            const path = drillPath(this.node);
            return request('POST', this.switchesOff() ? `${path}/switch-off` : path, this.parameters());
        },
    });

    // Without `device`, the dialog offers all devices of the node, and begins with one whose drill risks no other node.
    PVEHAGo.fenceDrill = async (node, onDone, device) => {
        try {
            const report = await request('GET', 'fence');
            const isWanted = (connection) => connection.node === node && (!device || connection.device === device);
            const connections = (report.connections ?? []).filter(isWanted);
            if (connections.length === 0) {
                throw new Error(`${node} has no fence device.`);
            }
            connections.sort((a, b) => usesDevice(a) - usesDevice(b));
            taskDialog(onDone, { xtype: 'hagoFenceDrill', node, connections });
        } catch (error) {
            Ext.Msg.alert(gettext('Error'), encode(error.message));
        }
    };
}

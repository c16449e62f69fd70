// Datacenter > HA > Fencing > Devices: the fence devices, each followed by the nodes that it switches.
{
    const {
        badge,
        encode,
        fenceConnection,
        fenceDevicePath,
        fenceForm,
        format,
        html,
        lines,
        paragraph,
        request,
        secondary,
    } = PVEHAGo;

    // The name of a device without the number of its part.
    const wholeName = ({ device }) => device.split(':')[0];

    // A row is { device } or { device, connection, checked }, where `checked` is that connection in the fencing status.
    const rowsOf = (device, known) => {
        const own = known.filter((checked) => checked.device === wholeName(device));
        const isSuspended = own.some(({ state }) => state === 'suspended');
        const rowOf = (connection) => ({ connection, checked: own.find(({ node }) => node === connection.node) });
        return [{}, ...device.connections.map(rowOf)].map((row) => ({ ...row, device, isSuspended }));
    };

    const nameOf = ({ device, connection }) =>
        connection
            ? html`<i class="fa fa-fw"></i> <i class="fa fa-fw fa-building"></i> ${connection.node}`
            : html`<i class="fa fa-fw fa-plug"></i> <b class="hago-strong">${device.device}</b>`;

    const settingsOf = ({ device, connection }) =>
        lines([!connection && device.agent, fenceForm.settingsText((connection ?? device).settings)]);

    const notesOf = ({ device, connection, checked }) => {
        const { problem } = connection ?? device;
        if (problem) {
            return badge('warning', `Unusable. ${format.prose(problem)}`);
        }
        if (checked) {
            return !device.problem && fenceConnection.fault(checked);
        }
        return device.connections.length === 0 && secondary('No node is connected.');
    };

    const warningNotice = (text) => ({ level: 'warning', text: format.sentence(format.capitalized(text)) });

    const unusedNotice = {
        level: 'note',
        text: "The devices are not used while the fencing mode is 'watchdog'. Test and drill them, then change the mode under Options.",
    };

    const noAgentText =
        'No fence agent is installed on this node. Install the agents on every node, for example with ' +
        '"apt install fence-agents-ipmilan ipmitool". Before Proxmox VE 9, the package is fence-agents.';

    Ext.define('PVEHAGo.FenceDevices', {
        extend: 'PVEHAGo.Page',
        xtype: 'hagoFenceDevices',

        build: function () {
            const devices = Ext.widget('hagoGrid', {
                itemId: 'devices',
                flex: 1,
                whenEmpty: 'There are no fence devices. With one, guests are recovered much sooner after a failure.',
                keyOf: ({ device, connection }) => `${device.device} ${connection?.node}`,
                notesOf,
                tbar: this.toolbar(),
                columns: [
                    { text: 'Device and nodes', width: 150, cell: nameOf },
                    { text: 'State', width: 125, cell: ({ checked }) => checked && fenceConnection.state(checked) },
                    {
                        text: 'Wiring proven',
                        width: 125,
                        cell: ({ checked }) => checked && fenceConnection.wiring(checked),
                    },
                    { text: 'Agent and settings', flex: 1, cellWrap: true, cell: settingsOf },
                ],
            });
            this.addSource({
                path: 'fence-config/devices',
                subject: 'the fence devices',
                interval: 15,
                grids: [devices],
                onData: (listing) => {
                    this.listing = listing;
                    this.showRows();
                    this.notices.setNotices('devices', [
                        ...listing.problems.map((text) => ({ ...warningNotice(text), level: 'critical' })),
                        listing.devices.length > 0 && listing.mode === 'watchdog' && unusedNotice,
                    ]);
                    devices.updateButtons();
                },
            });
            this.addSource({
                path: 'fence',
                subject: 'the state of the devices',
                interval: 15,
                onData: ({ connections }) => {
                    this.known = connections;
                    this.showRows();
                },
            });
            return [devices];
        },

        showRows: function () {
            if (this.listing) {
                this.down('#devices').setRows(
                    this.listing.devices.flatMap((device) => rowsOf(device, this.known ?? [])),
                );
            }
        },

        onStatus: function (status) {
            const context = { onDone: () => this.reload(), here: 'ha-fencing' };
            this.notices.setNotices('suspended', PVEHAGo.suspensionNotices(status, context));
        },

        toolbar: function () {
            return [
                { text: 'Add', changes: 'root', enabledFor: () => this.listing, handler: () => this.addDevice() },
                { text: 'Edit', changes: 'root', isDefault: true, onRow: (row) => this.edit(row) },
                { text: 'Remove', changes: 'root', onRow: (row) => this.removeRow(row) },
                {
                    text: 'Connect node',
                    changes: 'root',
                    enabledFor: (row) => row && this.unconnected(row.device).length > 0,
                    menu: { items: [], listeners: { beforeshow: (menu) => this.fillNodeMenu(menu) } },
                    showEmptyMenu: true,
                },
                {
                    text: 'Try first',
                    changes: 'root',
                    enabledFor: (row) => row && wholeName(row.device) !== wholeName(this.listing.devices[0]),
                    onRow: ({ device }) => this.tryFirst(device),
                },
                '-',
                { text: 'Test', changes: true, onRow: ({ device }) => this.test(device) },
                {
                    text: 'Drill',
                    changes: PVEHAGo.rebootPrivileges,
                    enabledFor: ({ checked }) => checked,
                    onRow: ({ checked }) => PVEHAGo.fenceDrill(checked.node, () => this.reload(), checked.device),
                },
                {
                    text: 'Clear',
                    changes: 'root',
                    enabledFor: ({ isSuspended }) => isSuspended,
                    onRow: ({ device }) =>
                        PVEHAGo.clearFenceDevice(wholeName(device), (outcome) => this.onChanged(outcome)),
                },
                '->',
                { xtype: 'tbtext', html: encode(!PVEHAGo.isRoot() && 'Changes need root@pam.') },
            ];
        },

        unconnected: function (device) {
            return this.listing.nodes.filter((name) => !device.connections.some(({ node }) => node === name));
        },

        fillNodeMenu: function (menu) {
            const { device } = this.down('#devices').selectedRow();
            const entry = (node) => ({
                text: encode(node),
                handler: () => this.edit({ device, connection: { node } }),
            });
            menu.removeAll();
            menu.add(this.unconnected(device).map(entry));
        },

        // The notice for the mode is always there, so the warning about it is left out.
        onChanged: function ({ warnings = [] }) {
            if (!this.destroyed) {
                const shown = warnings.filter((text) => !text.includes('set the fencing mode'));
                this.notices.setNotices('change', shown.map(warningNotice));
                this.reload();
            }
        },

        openDialog: function (xtype, config) {
            return Ext.widget(xtype, {
                ...config,
                listing: this.listing,
                onDone: (outcome) => this.onChanged(outcome),
            });
        },

        addDevice: async function () {
            try {
                const agents = await request('GET', 'fence-config/agents');
                if (agents.length === 0) {
                    throw new Error(noAgentText);
                }
                this.openDialog('hagoFenceDeviceEdit', { agents });
            } catch (error) {
                Ext.Msg.alert(gettext('Error'), encode(error.message));
            }
        },

        edit: function ({ device, connection }) {
            const xtype = connection ? 'hagoFenceConnectionEdit' : 'hagoFenceDeviceEdit';
            this.openDialog(xtype, { device, node: connection?.node });
        },

        tryFirst: function (device) {
            const { digest } = this.listing;
            this.openDialog('hagoDialog', {
                heading: 'Order of the fence devices',
                width: 480,
                fields: [
                    paragraph(`The devices are tried from top to bottom. Move '${wholeName(device)}' to the top?`),
                ],
                submit: () => request('PUT', fenceDevicePath(device.device), { first: 1, digest }),
            });
        },

        // The dialog first shows the warnings of a dry run, such as that a node would be left without a device.
        removeRow: function ({ device, connection }) {
            const { digest } = this.listing;
            const path = fenceDevicePath(device.device);
            const remove = (options) =>
                connection
                    ? request('PUT', path, { disconnect: connection.node, digest, ...options })
                    : request('DELETE', path, { digest, ...options });
            const effectsOf = ({ warnings = [] }) =>
                warnings.map((text) => ({ ...warningNotice(text), title: 'Afterwards:' }));
            const question = connection
                ? `Are you sure you want to disconnect ${connection.node} from the fence device '${device.device}'?`
                : `Are you sure you want to remove the fence device '${device.device}', with its connections?`;
            this.openDialog('hagoDialog', {
                heading: connection ? 'Disconnect node' : 'Remove fence device',
                submitText: connection ? 'Disconnect' : 'Remove',
                width: 480,
                fields: [paragraph(question)],
                // An error is shown once, because a dry run with an outdated digest would fail again.
                fetchPreview: () => remove({ 'dry-run': 1 }).then(effectsOf, (error) => [warningNotice(error.message)]),
                showPreview(effects) {
                    this.notices.setNotices('effect', effects);
                },
                submit: () => remove({}),
            });
        },

        test: async function ({ device }) {
            const dialog = Ext.widget('hagoDialog', {
                heading: `Test: Fence device ${device}`,
                help: 'tasks/fence-devices.md#test-it',
                fields: [
                    paragraph(
                        'Every node that is online asks the device, because each can become master. A test does not show which machine the device switches. Only a drill proves that.',
                    ),
                ],
            });
            await PVEHAGo.showFenceTest(dialog, () => request('POST', `${fenceDevicePath(device)}/test`));
            await this.reload();
        },
    });

    PVEHAGo.warningNotice = warningNotice;
}

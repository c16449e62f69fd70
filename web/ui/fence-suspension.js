// The notice about a fence device that may have powered off the wrong node, and the dialog that clears it.
{
    const { caution, format, paragraph, permits, request } = PVEHAGo;

    const clearFenceDevice = (device, onDone) =>
        Ext.widget('hagoDialog', {
            heading: `Clear the fence device ${device}`,
            submitText: 'Clear',
            defaultButton: null,
            defaultFocus: '#cancel',
            help: 'tasks/fence-devices.md#a-device-is-suspended',
            fields: [
                paragraph('This ends the suspension, so the master may use the device at once.'),
                caution(
                    'Check its addresses and cables first. If it is still wired to the wrong node, it powers that ' +
                        'node off again, and guests can run twice.',
                ),
            ],
            submit: () => request('POST', `${PVEHAGo.fenceDevicePath(device)}/clear`),
            onDone,
        });

    const actionsFor = (device, { onDone, here }) => {
        if (here !== 'ha-fencing') {
            return [PVEHAGo.panelAction('ha-fencing')];
        }
        return permits('root') ? [{ label: `Clear ${device}`, handler: () => clearFenceDevice(device, onDone) }] : [];
    };

    const suspensionNotices = ({ suspended_devices: suspended = [] }, context) =>
        suspended.map(({ device, reason }) => ({
            level: 'critical',
            title: `The fence device ${device} is suspended.`,
            text: `${format.prose(reason)} Check its addresses and cables. It is not used until root@pam clears it.`,
            actions: actionsFor(device, context),
        }));

    Object.assign(PVEHAGo, { clearFenceDevice, suspensionNotices });
}

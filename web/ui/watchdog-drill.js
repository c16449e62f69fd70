// The dialog for `ha-manager watchdog drill`.
{
    const { caution, fields, paragraph, request } = PVEHAGo;

    PVEHAGo.watchdogDrill = (node) =>
        PVEHAGo.taskDialog(undefined, {
            heading: `Watchdog drill on ${node}`,
            submitText: 'Reset the node',
            help: 'tasks/watchdog.md#the-drill',
            fields: [
                caution(
                    `The watchdog resets ${node} without a shutdown. Whatever else it serves, such as storage, is gone ` +
                        'until it has booted, and data that is not on its disks yet is lost.',
                ),
                paragraph(
                    'The drill is refused while guests run there. The HA tab of the node shows the result after the boot.',
                ),
                fields.safeguard(node),
            ],
            submit() {
                return request('POST', `nodes/${encodeURIComponent(node)}/drill`, this.parameters());
            },
        });
}

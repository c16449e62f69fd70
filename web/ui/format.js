// Plain-text forms of the values that several panels show.
{
    const fencingMethods = {
        promise: 'Self-fencing timeout',
        lock: 'Lock expiry',
        device: 'Fence device',
        'device and lock': 'Fence device and lock expiry',
        person: 'Manual confirmation',
        shutdown: 'Orderly shutdown',
        return: 'Rejoin without guests',
    };

    const resourceTypes = { qemu: 'vm', lxc: 'ct' };

    const programs = ['chronyc', 'corosync', 'etcd', 'pmxcfs', 'pvestatd', 'systemd'];

    const beginsWithName = (text) => {
        const word = /^[a-z]+(?=[,:]? |$)/.exec(text)?.[0];
        return !word || programs.includes(word) || PVEHAGo.allNodes().includes(word);
    };

    // The names of guests, by resource ID. Proxmox's resource store forgets those of a lost node.
    const guestNames = new Map();

    const format = {
        // Accepts seconds since 1970 or an RFC 3339 string. Like Proxmox, it uses the time zone of the browser.
        time: (value) => Ext.Date.format(new Date(Ext.isNumber(value) ? value * 1000 : value), 'Y-m-d H:i:s'),

        date: (seconds) => Ext.Date.format(new Date(seconds * 1000), 'Y-m-d'),

        // The time of day alone, for something that happens within minutes.
        clock: (seconds) => Ext.Date.format(new Date(seconds * 1000), 'H:i:s'),

        duration(seconds) {
            const units = { days: 86400, hours: 3600, minutes: 60 };
            const unit = Object.keys(units).find((name) => seconds >= 3 * units[name]);
            return unit ? `${Math.floor(seconds / units[unit])} ${unit}` : `${seconds} s`;
        },

        // Sorts node2 before node10.
        compare: new Intl.Collator('en', { numeric: true }).compare,

        count: (number, noun) => `${number} ${noun}${number === 1 ? '' : 's'}`,

        // Names the first few items of a list.
        some(items, limit = 4) {
            const named = items.slice(0, limit).join(', ');
            return items.length > limit ? `${named} and ${items.length - limit} more` : named;
        },

        either: (items) => new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(items),

        // Turns an enumerated value such as "failed-start" into a label.
        label: (value) => Ext.String.capitalize((value ?? '').replace(/[-_]/g, ' ')),

        // Adds a full stop. The first letter stays as it is, because it may belong to a name.
        sentence: (text) => (/[.!?]$/.test(text) ? text : `${text}.`),

        fencingMethod: (method) => fencingMethods[method] ?? format.label(method),

        // Returns the HA resource ID for an entry of Proxmox's resource tree, or undefined if it is not a guest.
        sid: (resource) => resourceTypes[resource.type] && `${resourceTypes[resource.type]}:${resource.vmid}`,

        // Takes objects with `sid` and `name`, such as the services of the status.
        rememberNames(guests) {
            for (const { sid, name } of guests.filter((guest) => guest.name)) {
                guestNames.set(sid, name);
            }
        },

        // Adds the name of the guest to a resource ID, if one is known.
        guest(sid) {
            const [prefix, vmid] = sid.split(':');
            const type = Ext.Object.getKey(resourceTypes, prefix);
            const name = guestNames.get(sid) ?? PVE.data.ResourceStore.getById(`${type}/${vmid}`)?.get('name');
            return name ? `${sid} (${name})` : sid;
        },

        // Adds the names to the resource IDs in a sentence, except inside quotes, where an ID is part of a command.
        // An ID that already has a name keeps it.
        withNames: (text) =>
            text.replace(/\B'[^']*'|\b(?:vm|ct):\d+\b/g, (found, at) => {
                const isLeftAlone = found.startsWith("'") || text.startsWith(format.guest(found), at);
                return isLeftAlone ? found : format.guest(found);
            }),

        // A first word that is a name keeps its spelling.
        capitalized: (text) => (beginsWithName(text) ? text : Ext.String.capitalize(text)),

        // Turns a clause of `ha-manager` into a sentence, in which guests have their names.
        prose: (text) => text && format.sentence(format.capitalized(format.withNames(text))),

        // Shows "admin@pve@node1", which a confirmation stores, as a user on a node.
        confirmer: (by) => by.replace(/^(.+@.+)@/, '$1 on '),
    };

    const isHAGuest = (resource) =>
        Boolean(format.sid(resource) && resource.hastate && resource.hastate !== 'unmanaged');

    Object.assign(PVEHAGo, { format, isHAGuest });
}

// Access to the routes below /cluster/ha/pve-ha-go.
//
// Each call occupies one of the three workers of pvedaemon, which also serve logins and consoles. A browser therefore
// makes at most two reads at a time, polls only while it is visible, and polls less often when answers are slow.
{
    const maxReads = 2;
    const retrySeconds = 5;
    const pausePerCallTime = 3;

    // With this status the node was busy, and has not begun the call. That is normal for a moment.
    const busyStatus = 503;
    const busySeconds = 1;
    const silentRefusals = 3;

    // pveproxy answers with this status if it cannot pass a call on to another node.
    const unreachableStatus = 595;

    // An error of a route. `status` is its HTTP status, and `problems` has a text for each parameter that was refused.
    class RouteError extends Error {
        constructor(reason, status, problems = {}) {
            const details = Object.entries(problems).map(([name, problem]) => `${name}: ${problem}`);
            super([reason, ...details].join('\n'));
            Object.assign(this, { status, problems });
        }
    }

    const errorOf = (response) => {
        const { message, status, errors } = response.result ?? {};
        if ([status, response.status].includes(unreachableStatus)) {
            return new RouteError(`${Proxmox.NodeName} cannot reach that node`, unreachableStatus);
        }
        if (message) {
            return new RouteError(message.trim(), Number(status), errors ?? {});
        }
        if (response.status > 0) {
            return new RouteError(`${response.status} ${response.statusText}`, response.status);
        }
        return new RouteError(`${Proxmox.NodeName} does not answer`, 0);
    };

    // Returns a promise for the data of a route. The message of an error is plain text.
    const request = (method, path, params) =>
        new Promise((resolve, reject) => {
            const url = `/cluster/ha/pve-ha-go/${path}`;
            const hasBody = method === 'POST' || method === 'PUT';
            Proxmox.Utils.API2Request({
                method,
                url: hasBody ? url : Ext.String.urlAppend(url, Ext.Object.toQueryString(params ?? {})),
                params: hasBody ? params : undefined,
                success: ({ result }) => {
                    if (path === 'status') {
                        PVEHAGo.format.rememberNames(result.data.services ?? []);
                    }
                    resolve(result.data);
                },
                failure: (response) => reject(errorOf(response)),
            });
        });

    const reads = new Set();

    // A Source keeps a component supplied with the data of a route, until the component is destroyed.
    //
    // `params` is an optional function that returns the parameters. Without `interval` (in seconds), the route is
    // read again only after a failure or by reload(). `onError` also receives the exceptions of `onData`.
    class Source {
        constructor(owner, { path, params, interval, onData, onError }) {
            Object.assign(this, { path, params, interval, onData, onError });
            this.generation = 0;
            this.refusals = 0;
            owner.on('destroy', () => this.cancel());
        }

        // Stops polling, and discards the answer to a call that is under way.
        cancel() {
            clearTimeout(this.timer);
            this.generation++;
        }

        async reload() {
            this.cancel();
            const generation = this.generation;
            const isWanted = () => generation === this.generation;
            while (reads.size >= maxReads) {
                await Promise.race(reads);
            }
            if (isWanted()) {
                const read = this.read(isWanted).finally(() => reads.delete(read));
                reads.add(read);
                await read;
            }
        }

        async read(isWanted) {
            const start = performance.now();
            let seconds = this.interval;
            try {
                const data = await request('GET', this.path, this.params?.());
                this.refusals = 0;
                if (isWanted()) {
                    this.onData(data);
                }
            } catch (error) {
                const isBriefRefusal = error.status === busyStatus && ++this.refusals <= silentRefusals;
                seconds = isBriefRefusal ? busySeconds : retrySeconds;
                if (isWanted() && !isBriefRefusal) {
                    this.onError(error);
                }
            }
            if (seconds && isWanted()) {
                this.schedule(Math.max(seconds * 1000, pausePerCallTime * (performance.now() - start)));
            }
        }

        schedule(milliseconds) {
            this.timer = setTimeout(() => (document.hidden ? this.schedule(1000) : this.reload()), milliseconds);
        }
    }

    // The package that answers on this node: "pve-ha-go", "observer" or "none".
    const backend = document.currentScript.dataset.backend;

    // These only decide what the interface offers. The routes check the permissions themselves.
    const capabilities = () => Ext.state.Manager.get('GuiCap');
    const mayRead = () => Boolean(capabilities().dc['Sys.Audit']);
    const isRoot = () => Proxmox.UserName === 'root@pam';
    const has = (privilege) => Boolean(capabilities()[privilege.startsWith('VM.') ? 'vms' : 'nodes'][privilege]);
    const may = (...privileges) => backend === 'pve-ha-go' && privileges.every(has);
    const mayChange = () => may('Sys.Console');

    // Tells whether the user has what a change needs: a list of privileges, "root", or true for Sys.Console.
    const permits = (needs) => {
        if (needs === 'root') {
            return mayChange() && isRoot();
        }
        return needs === true ? mayChange() : may(...needs);
    };

    Object.assign(PVEHAGo, { request, busyStatus, Source, backend, isRoot, may, mayRead, mayChange, permits });
}

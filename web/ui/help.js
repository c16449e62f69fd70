// Links to the manual, which the package installs next to that of Proxmox VE.
//
// A page is named by its Markdown file in docs, such as "tasks/web.md#the-panels". Write the name out in full, so that
// a test can check that the page and its anchor exist.
{
    const urlOf = (page) => `/pve-docs/pve-ha-go/${page.replace(/\.md(?=#|$)/, '.html')}`;

    const openHelp = (page) => window.open(urlOf(page));

    // Returns the configuration of a Help button that looks like Proxmox's.
    const helpButton = (page) => ({
        itemId: 'help',
        text: gettext('Help'),
        iconCls: 'fa fa-question-circle',
        ui: 'default-toolbar',
        handler: () => openHelp(page),
    });

    // Proxmox's table of help pages is a global constant, which is not a property of `window`.
    const helpPagesOfProxmox = () => {
        if (typeof proxmoxOnlineHelpInfo !== 'undefined') {
            return proxmoxOnlineHelpInfo;
        }
        return typeof pveOnlineHelpInfo === 'undefined' ? {} : pveOnlineHelpInfo;
    };

    // Returns a value for the `onlineHelp` of a menu entry, with which Proxmox's own Help button opens a page.
    const onlineHelp = (page) => {
        const key = `pve-ha-go:${page}`;
        helpPagesOfProxmox()[key] = { link: urlOf(page), title: 'The pve-ha-go manual' };
        return key;
    };

    Object.assign(PVEHAGo, { helpButton, onlineHelp, openHelp });
}

// The panels of pve-ha-go in the Proxmox VE web interface. The files in files.txt are concatenated in that order.
// Each is a block, so that PVEHAGo is the only global name.
//
// This file defines how text becomes HTML. ExtJS treats almost every string as HTML, so all strings that reach it
// are built with the `html` template, which encodes every value that is not itself the result of that template.
Ext.ns('PVEHAGo');

{
    class Markup {
        constructor(source) {
            this.source = source;
        }

        toString() {
            return this.source;
        }
    }

    // Returns HTML for text, markup or a list of both. Missing values and false give an empty string.
    const encode = (value) => {
        if (value instanceof Markup) {
            return value.source;
        }
        if (Array.isArray(value)) {
            return value.map(encode).join('');
        }
        if (value === undefined || value === null || value === false) {
            return '';
        }
        return Ext.String.htmlEncode(String(value));
    };

    const html = (literals, ...values) => new Markup(literals.map((part, i) => part + encode(values[i])).join(''));

    const icons = {
        critical: 'fa-times-circle critical',
        warning: 'fa-exclamation-triangle warning',
        unknown: 'fa-question-circle faded',
        note: 'fa-info-circle info-blue',
        good: 'fa-check-circle good',
        off: 'fa-minus-circle faded',
        busy: 'fa-spinner fa-pulse',
    };

    // Returns the icon of a level, followed by a label.
    const badge = (level, label) => html`<i class="fa fa-fw ${icons[level] ?? icons.unknown}"></i> ${label}`;

    // Puts each item on a line of its own, and leaves out the empty ones.
    const lines = (items) => items.filter(Boolean).map((item) => html`<div>${item}</div>`);

    const secondary = (text) => text && html`<span class="hago-secondary">${text}</span>`;

    // Returns a table for a list of [name, value], and leaves out the empty values.
    const properties = (pairs) => {
        const filled = pairs.filter(([, value]) => encode(value) !== '');
        const rows = filled.map(([name, value]) => html`<tr><th>${name}</th><td>${value}</td></tr>`);
        return html`<table class="hago-properties">${rows}</table>`;
    };

    Object.assign(PVEHAGo, { encode, html, badge, lines, secondary, properties });
}

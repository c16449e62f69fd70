// Links to the manual.
{
    // Returns the configuration of a Help button for a page of the manual, such as "tasks/web.md#the-panels".
    PVEHAGo.helpButton = (page) => ({ itemId: 'help', text: 'Help', iconCls: 'fa fa-question-circle', page });
}

<!DOCTYPE html>
<html>
  <head>
    <meta charset="utf-8">
    <title>Stand-in for the web interface of [% nodename %]</title>
    <link rel="icon" href="data:,">
    <link rel="stylesheet" href="/pve2/ext6/theme-crisp/resources/theme-crisp-all.css">
    <link rel="stylesheet" href="/pve2/fa/css/font-awesome.css">
    <link rel="stylesheet" href="/pve2/css/ext6-pve.css">
    <script src="/pve2/ext6/ext-all.js"></script>
    <script>window.Proxmox = { NodeName: '[% nodename %]', UserName: '[% username %]' };</script>
    <script type="text/javascript" src="/pve2/js/pvemanagerlib.js?ver=[% version %]"></script>
    <script>Ext.onReady(() => new PVE.StdWorkspace());</script>
  </head>
  <body></body>
</html>

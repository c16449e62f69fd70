package PVE::HA::Resources::PVECT;

# The plugin of pve-ha-manager 5.2.0 has no method that guest-action calls.

1;

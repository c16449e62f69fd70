package PVE::HA::Resources::PVEVM;

# The plugin of pve-ha-manager 5.2.0 has no method that guest-action calls.

1;

package PVE::Storage::Plugin;
1;

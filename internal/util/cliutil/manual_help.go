package cliutil

// ManualHelp says where the packages and "make install" put the manual.
const ManualHelp = "Messages refer to pages of the manual. Its directory, docs, is installed in /usr/share/doc/holdfast or /usr/local/share/doc/holdfast."

# An empty package that tells rpm on Debian what a minimal RHEL 9 has, so that ./rpm needs no --nodeps.
Name: system
Version: 9
Release: 1
Summary: Stands in for the packages of a Red Hat system
License: Apache-2.0
BuildArch: noarch
Provides: glibc = 2.34, systemd = 252, coreutils, findutils, gawk, grep, sed, util-linux, /bin/sh, /usr/sbin/useradd

%description
%{summary}.

%files

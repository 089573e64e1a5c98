# Repackages the binary tarball; scripts/make-rpm defines zkfs_version and zkfs_tarball. There is only one package, because
# the programs share the libraries in /usr/lib/zkfs. The package is built on Debian, so it uses none of Red Hat's macros.

# The programs are already stripped, and may be for another architecture.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w6.gzdio
%global _binary_filedigest_algorithm 8

Name: zkfs
Version: %{zkfs_version}
Release: 1
Summary: Mounts a ZooKeeper tree as a file system
License: Apache-2.0

# The bundled libraries must neither be offered to the system nor be required of it.
AutoReqProv: no
Requires: glibc >= 2.34
# The units' scripts use these programs.
Requires: coreutils findutils gawk grep sed util-linux
Requires(pre): /usr/sbin/useradd
Recommends: fuse3
Conflicts: systemd < 246

%description
zkfs shows the znodes of a ZooKeeper ensemble as files and directories. This
package contains the mount daemon zkfs, the tool zkfsctl, the ZooKeeper server
zkserver and the shell zkcli. It bundles every library except glibc. The
licences of those libraries are in /usr/share/doc/zkfs/licences.

%prep
tar --strip-components=1 -xf '%{zkfs_tarball}'

%install
DESTDIR=%{buildroot} ./install /usr
# rpm has its own list of files.
rm %{buildroot}/usr/lib/zkfs/manifest
mkdir -p %{buildroot}/var/lib/zkserver

%pre
getent group zkserver >/dev/null || groupadd --system zkserver
getent passwd zkserver >/dev/null || useradd --system --gid zkserver --home-dir /var/lib/zkserver --no-create-home \
    --shell /sbin/nologin --comment "ZooKeeper server" zkserver

%post
# A first installation enables no service, because most hosts only mount.
[ -d /run/systemd/system ] && systemctl daemon-reload && [ "$1" -gt 1 ] || exit 0
# The new program takes running mounts over. A restart is never tried instead, because it could break open files.
# The mounts come first, because they may need this host's server for the takeover.
systemctl list-units --state=active --plain --no-legend --full 'zkfs@*.service' | while read -r unit _; do
    if ! systemctl reload "$unit" 2>/dev/null; then
        printf '%%s\n' "zkfs: $unit was not handed over to the new version; journalctl -u '$unit' has the cause." \
            "zkfs: To upgrade it, run systemctl restart '$unit' when no program uses the mount." >&2
    fi
done
systemctl try-restart zkserver.service || true

%preun
# Mounts keep running, as they do when the Debian package is removed.
if [ "$1" = 0 ] && command -v systemctl >/dev/null; then
    systemctl --quiet --no-reload disable zkserver.service || true
    [ ! -d /run/systemd/system ] || systemctl stop zkserver.service || true
fi

%postun
[ ! -d /run/systemd/system ] || systemctl daemon-reload || true

%files
/usr/bin/*
/usr/sbin/*
/usr/lib/zkfs
/usr/lib/systemd/system/*
/usr/libexec/zkfs
/usr/share/bash-completion/completions/*
/usr/share/doc/zk*
/usr/share/man/man*/*
%dir /etc/zkfs
# A reconfig writes the new members beside zoo.cfg.
%dir %attr(775,root,zkserver) /etc/zkserver
# The administrator may have removed zoo.cfg, so that the server uses Apache's.
%config(noreplace,missingok) /etc/zkserver/zoo.cfg
%dir %attr(750,zkserver,zkserver) /var/lib/zkserver

# Repackages the binary tarball; scripts/make-rpm defines the macros that begin with zkfs_. There is only one package, because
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
License: %{zkfs_licence}

# The bundled libraries must neither be offered to the system nor be required of it.
AutoReqProv: no
# These names, of the form bundled(openssl), only say which versions the package contains.
Provides: %{zkfs_provides}
Requires: glibc >= 2.34
# The units' scripts use these programs.
Requires: coreutils findutils gawk grep sed util-linux
Requires(pre): /usr/sbin/useradd coreutils grep sed
Requires(post): coreutils
Recommends: e2fsprogs fuse3
Conflicts: systemd < 246

%description
zkfs shows the znodes of a ZooKeeper ensemble as files and directories. This
package contains the mount daemon zkfs, the tool zkfsctl, the ZooKeeper server
zkserver and the shell zkcli. It bundles every library except glibc. The
licences of those libraries are in /usr/share/licenses/zkfs.

%prep
tar --strip-components=1 -xf '%{zkfs_tarball}'

%install
DESTDIR=%{buildroot} ./install /usr
# rpm has its own list of files.
rm %{buildroot}/usr/lib/zkfs/manifest
# These files are needed even where dnf is told to leave out /usr/share/doc.
install -D -m 644 -t %{buildroot}/usr/share/zkfs share/doc/zkfs/examples/zoo.cfg
install -D -m 644 -t %{buildroot}/usr/share/licenses/zkfs share/doc/zkfs/LICENSE share/doc/zkfs/copyright
cp -a %{buildroot}/usr/share/doc/zkfs/licences/. %{buildroot}/usr/share/licenses/zkfs
# The package owns neither the configuration nor the data directory. Otherwise rpm would reset their owners and modes in
# an upgrade, and a removal would rename zoo.cfg, after which a member of an ensemble could start alone on the default file.
rm -r %{buildroot}/etc

%pre
getent group zkserver >/dev/null || groupadd --system zkserver
# Uninstalling a tarball can remove the empty /etc/zkserver of a server that uses Apache's zoo.cfg. With that directory in place, the
# package writes no default file, which would hide Apache's.
if [ "$1" = 1 ] && getent passwd zkserver >/dev/null && [ -e /etc/zookeeper/conf/zoo.cfg ] && [ ! -e /var/lib/zkserver/version-2 ]; then
    [ -e /etc/zkserver ] || install -d -m 775 -g zkserver /etc/zkserver
fi
getent passwd zkserver >/dev/null || useradd --system --gid zkserver --home-dir /var/lib/zkserver --no-create-home \
    --shell /sbin/nologin --comment "ZooKeeper server" zkserver || exit 1
# The package takes over what an installed tarball has put outside /usr/local, so that uninstalling the tarball leaves it.
# The tarball's copies of the manual must go first, because rpm cannot replace a directory with a link.
manifest=/usr/local/lib/zkfs/manifest
if [ "$1" = 1 ] && [ -f $manifest ]; then
    for manual in /usr/share/doc/zkfs /usr/share/doc/zkserver /usr/share/doc/zkcli; do
        if grep -q "^$manual/" $manifest; then rm -rf "$manual"; fi
    done
    sed -i '\|^/usr/local/|!d' $manifest
fi
# The package replaces a tarball with the prefix /usr, whose uninstaller must then remove nothing.
[ ! -f /usr/lib/zkfs/manifest ] || : >/usr/lib/zkfs/manifest
# These paths are links in the package. A directory remains there if the administrator had added a file to a tarball's manual.
for manual in /usr/share/doc/zkserver /usr/share/doc/zkcli; do
    [ -L $manual ] || [ ! -d $manual ] || mv -T --backup=numbered $manual $manual.rpmmoved
done

%post
is_missing() { [ ! -e "$1" ] && [ ! -L "$1" ]; }
if [ "$1" = 1 ]; then
    is_missing /etc/zkfs && install -d -m 755 /etc/zkfs
    is_missing /var/lib/zkserver && install -d -m 750 -o zkserver -g zkserver /var/lib/zkserver
    # The administrator may have removed the zoo.cfg of an earlier installation, so that the server uses Apache's.
    if is_missing /etc/zkserver || is_missing /etc/zookeeper/conf/zoo.cfg; then
        # A reconfig writes the new members beside zoo.cfg.
        is_missing /etc/zkserver && install -d -m 775 -g zkserver /etc/zkserver
        is_missing /etc/zkserver/zoo.cfg && install -m 644 /usr/share/zkfs/zoo.cfg /etc/zkserver/zoo.cfg
    fi
fi
# A first installation enables no service, because most hosts only mount.
[ -d /run/systemd/system ] && systemctl daemon-reload && [ "$1" -gt 1 ] || exit 0
# The new program takes running mounts over. A restart is never tried instead, because it could break open files.
# The mounts come first, because they may need this host's server for the takeover.
systemctl list-units --state=active --plain --no-legend --full 'zkfs@*.service' | while read -r unit _; do
    if ! systemctl reload "$unit" 2>/dev/null; then
        printf '%%s\n' "zkfs: $unit was not handed over to the new version; journalctl -u '$unit' has the cause." \
            "zkfs: If it names a line of the settings, correct that and reload. Otherwise run systemctl restart '$unit' when no program uses the mount." >&2
    fi
done
[ -e /usr/local/lib/systemd/system/zkserver.service ] || systemctl try-restart zkserver.service || true

%preun
# Mounts keep running, as they do when the Debian package is removed. So does the server of an installed tarball.
if [ "$1" = 0 ] && [ ! -e /usr/local/lib/systemd/system/zkserver.service ] && command -v systemctl >/dev/null; then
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
/usr/share/zkfs
%license /usr/share/licenses/zkfs

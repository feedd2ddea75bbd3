#!/bin/sh
# Usage: build-disk.sh OUTPUT
# Installs Debian into a BIOS-bootable qcow2 file. Run it as root, in an empty directory.
set -eu
umask 022
. /etc/os-release

packages='linux-image-cloud-amd64 syslinux syslinux-common fdisk e2fsprogs systemd-sysv udev dbus'
packages="$packages cloud-init ifupdown net-tools isc-dhcp-client openssh-server sudo"
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' "Codename: $VERSION_CODENAME" | head -n 1)
apt-config dump Acquire::http Acquire::https >apt.conf

mkdir -p etc/cloud/cloud.cfg.d etc/initramfs-tools/conf.d
# No other data source may be tried, because they call metadata addresses. RSA keys and locales are slow under TCG.
cat >etc/cloud/cloud.cfg.d/99_test.cfg <<END
datasource_list: [ConfigDrive, None]
ssh_genkeytypes: [ed25519]
locale: false
END
echo RESUME=none >etc/initramfs-tools/conf.d/resume
echo '/dev/vda2 / ext4 defaults 0 0' >etc/fstab

mmdebstrap --mode=root --variant=apt --include="$packages" --aptopt="$PWD/apt.conf" \
  --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/locale/*/*' --dpkgopt='path-exclude=/usr/share/doc/*' \
  --essential-hook='cp -r etc "$1"' "$VERSION_CODENAME" root "deb $mirror $VERSION_CODENAME main"

# Remove the settings that came from the build machine, and the timers that would call a package mirror.
rm root/etc/apt/apt.conf.d/99mmdebstrap root/etc/ssh/ssh_host_* root/etc/systemd/system/timers.target.wants/*
: >root/etc/resolv.conf
: >root/etc/apt/sources.list
echo localhost >root/etc/hostname

mib=$((1024 * 1024))
cp root/usr/lib/syslinux/mbr/mbr.bin root/disk
truncate --size=1G root/disk
printf '1MiB,63MiB,e,*\n64MiB,,83\n' | chroot root sfdisk --quiet /disk
mv root/disk disk

boot=disk@@$mib
mformat -i $boot -T $((63 * mib / 512)) -H $((mib / 512)) -c 8 ::
mcopy -i $boot root/boot/vmlinuz-* ::linux
mcopy -i $boot root/boot/initrd.img-* ::initrd
echo 'DEFAULT linux initrd=initrd root=/dev/vda2 rw console=ttyS0 quiet no_timer_check tsc=reliable mitigations=off' |
  mcopy -i $boot - ::syslinux.cfg
root/usr/bin/syslinux --install --offset $mib disk
rm root/boot/*

mke2fs -q -F -t ext4 -d root -E offset=$((64 * mib)) disk 960M
qemu-img convert -f raw -O qcow2 disk "$1"

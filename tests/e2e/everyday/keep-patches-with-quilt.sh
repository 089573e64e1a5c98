# SPDX-License-Identifier: Apache-2.0
cd tree
quilt new colour.patch
quilt add etc/app.conf
sed -i s/red/blue/ etc/app.conf
quilt refresh --no-timestamps
quilt new size.patch
quilt add etc/app.conf
sed -i s/1/2/ etc/app.conf
quilt refresh --no-timestamps
quilt pop -a
cat etc/app.conf
quilt push -a
cat etc/app.conf patches/series

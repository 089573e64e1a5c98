# SPDX-License-Identifier: Apache-2.0
# run-parts runs the executable files of a directory, and follows links.
mkdir hooks
for name in 10-first 20-disabled 30-later; do printf '#!/bin/sh\necho %s\n' $name >hooks/$name; done
chmod +x hooks/10-first
install -m 700 hooks/10-first private
ln -s ../private hooks/40-link
converge
run-parts "$THERE/hooks"
chmod -x hooks/10-first
chmod +x hooks/30-later
converge
run-parts "$THERE/hooks"
as_user 1234 run-parts "$THERE/hooks"
sed -i s/later/edited/ "$THERE/hooks/30-later"
converge
run-parts hooks

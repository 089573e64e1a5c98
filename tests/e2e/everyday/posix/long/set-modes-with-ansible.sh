# SPDX-License-Identifier: Apache-2.0
# A second run of the play, on another host, changes nothing; a third one repairs what was changed by hand.
export ANSIBLE_LOCAL_TEMP=$TMPDIR ANSIBLE_REMOTE_TEMP=$TMPDIR ANSIBLE_HOME=$TMPDIR ANSIBLE_NOCOLOR=1
export ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 ANSIBLE_LOCALHOST_WARNING=false ANSIBLE_PIPELINING=true
echo 'size = {{ 6 * 7 }}' >"$TMPDIR/template"
cat >"$TMPDIR/play.yml" <<END
- hosts: localhost
  connection: local
  gather_facts: false
  tasks:
    - file: { path: "{{ top }}/app", state: directory, mode: "2750", owner: daemon, group: adm }
    - copy: { content: secret, dest: "{{ top }}/app/key", mode: "0600", owner: daemon }
    - template: { src: $TMPDIR/template, dest: "{{ top }}/tree/etc/app.conf", mode: "0640", group: adm }
    - file: { src: ../tree/etc/app.conf, dest: "{{ top }}/app/current", state: link, owner: daemon, follow: false }
END
play() {
    ansible-playbook -i localhost, -e "top=$1" "$TMPDIR/play.yml" | grep -o 'ok=.*changed=[0-9]*'
    converge
}
play "$PWD"
play "$THERE"
chmod 644 app/key
ln -sfn key app/current
converge
play "$THERE"
listing app

# SPDX-License-Identifier: Apache-2.0
# Python compiles a module once, and again when it has changed.
unset PYTHONDONTWRITEBYTECODE
export PYTHONPATH=.
echo 'value = "old"' > settings.py
python3 -c 'import settings; print(settings.value)'
python3 -v -c 'import settings' 2>&1 | grep -c 'matches.*settings.py'
echo 'value = "changed"' > "$THERE/settings.py"
soon grep changed settings.py
python3 -c 'import settings; print(settings.value)'
mkdir package
echo 'from . import b; print(b.__name__)' > package/a.py
touch package/b.py package/__init__.py
python3 -m package.a
python3 -m compileall -q package && find . -name '*.pyc' | sort
python3 -m zipfile -c all.zip package && PYTHONPATH=all.zip python3 -m package.a
python3 - <<'END'
import importlib, settings, pathlib
pathlib.Path("settings.py").write_text("value = 'loaded again'")
print(importlib.reload(settings).value)
END
rm -r all.zip __pycache__ package/__pycache__

# SPDX-License-Identifier: Apache-2.0
cat > program.js <<'END'
const fs = require("fs"), path = require("path");
const config = () => JSON.parse(fs.readFileSync("tree/etc/app.json"));
(async () => {
    await Promise.all([...Array(20).keys()].map(n => fs.promises.writeFile(`part${n}`, `${n}\n`)));
    console.log((await fs.promises.readdir(".")).filter(name => name.startsWith("part")).length);
    for (let n = 0; n < 20; n++) fs.appendFileSync("all", fs.readFileSync(`part${n}`));
    for (let n = 0; n < 20; n++) fs.rmSync(`part${n}`);
    fs.writeFileSync("tree/etc/app.json", JSON.stringify({ ...config(), size: 2 }));
    console.log(config());
    await new Promise(done => fs.createReadStream("tree/logs/log").pipe(fs.createWriteStream("copy"))
        .on("close", done));
    console.log(fs.statSync("copy").size, fs.readFileSync("copy").equals(fs.readFileSync("tree/logs/log")));
    fs.cpSync("tree", "tree2", { recursive: true });
    const folder = fs.mkdtempSync("tmp-");
    fs.renameSync("copy", path.join(folder, "copy"));
    fs.rmSync(folder, { recursive: true });
    fs.truncateSync("all", 3);
    try { fs.openSync("all", "wx"); } catch (e) { console.log(e.code); }
    console.log(fs.existsSync("none"), fs.readFileSync("all", "utf8"));
})();
END
node program.js

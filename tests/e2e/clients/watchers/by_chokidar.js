// SPDX-License-Identifier: Apache-2.0
const fs = require("fs");
const file = process.argv[2];

// On a local disk the file can be empty or missing at the only event that chokidar passes on.
function load() {
    fs.readFile(file, "utf8", (error, text) => (text ? process.stdout.write(text) : setTimeout(load, 10)));
}

require("chokidar").watch(require("path").dirname(file), { ignoreInitial: true })
    .on("all", (event, path) => path === file && load())
    .on("ready", () => console.log("ready"));

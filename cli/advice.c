/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/advice.h"

#include <stddef.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

#define TOO_OLD(version)                                                                           \
    "the server is too old for this command, which needs ZooKeeper " version " or later"

/* advice_find returns the first entry that matches both the error code and the command. */
static const struct {
    int rc;
    const char *command; /* NULL matches every command */
    const char *text;
} advices[] = {
    { ZNONODE, "create", "create the parent znode first, or pass -p" },
    { ZNOTEMPTY, NULL, "`deleteall` also deletes what is below it" },
    { ZBADVERSION, NULL, "it has another version: `stat` shows it as dataVersion, or aclVersion" },
    { ZNOAUTH, NULL,
      "`getAcl` shows the ACL; in the shell, authenticate with `addauth digest USER:PASSWORD`" },
    { ZINVALIDACL, NULL,
      "an ACL is SCHEME:ID:PERMISSIONS, such as world:anyone:cdrwa; `auth` needs an addauth "
      "first" },
    { ZAUTHFAILED, NULL,
      "the servers do not know this scheme, or refuse these credentials; for a password it is "
      "`addauth digest USER:PASSWORD`" },
    { ZSESSIONCLOSEDREQUIRESASLAUTH, NULL,
      "the servers require authentication: start with `-o auth_file=FILE` or `-o "
      "kerberos`" },
    { -125, NULL,
      "`listquota` shows the limit, of this znode or one above it; `setquota` changes it" },
    { ZRECONFIGDISABLED, NULL, "every server needs reconfigEnabled=true in its zoo.cfg" },
    { ZUNIMPLEMENTED, "create",
      "a time to live (-t) needs extendedTypesEnabled=true in the zoo.cfg of every server; "
      "-c and -t need ZooKeeper 3.5 or later" },
    { ZNONODE, "config", "this command needs an ensemble of ZooKeeper 3.5 or later" },
    { ZUNIMPLEMENTED, "reconfig", "this command needs an ensemble of ZooKeeper 3.5 or later" },
    { ZUNIMPLEMENTED, "removewatches", TOO_OLD("3.5") },
    { ZUNIMPLEMENTED, "addWatch", TOO_OLD("3.6") },
    { ZUNIMPLEMENTED, "getAllChildrenNumber", TOO_OLD("3.6") },
    { ZUNIMPLEMENTED, "whoami", TOO_OLD("3.7") },
    { ZUNIMPLEMENTED, NULL, "the server is too old for this command" },
    { ZMARSHALLINGERROR, NULL,
      "the data are too large: a request may have 1048575 bytes, or what jute.maxbuffer says in "
      "the "
      "zoo.cfg of every server" },
    { ZEPHEMERALONLOCALSESSION, NULL,
      "every server needs localSessionsUpgradingEnabled=true in its zoo.cfg" },
    { ZNOTREADONLY, NULL, "this server has lost its quorum; try again when more than half are up" },
    { ZTHROTTLEDOP, NULL,
      "the request exceeded the server's throttled_op_wait_time, and was not applied; repeat the "
      "command" },
    { ZCONNECTIONLOSS, NULL,
      "the connection was lost, and the write may have been applied: check before you retry" },
};

const char *advice_find(int rc, const char *command)
{
    for (size_t i = 0; i < sizeof(advices) / sizeof(advices[0]); i++) {
        if (advices[i].rc == rc &&
            (advices[i].command == NULL || strcmp(advices[i].command, command) == 0)) {
            return advices[i].text;
        }
    }
    return NULL;
}

/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_ADVICE_H
#define CLI_ADVICE_H

/* What to do after a request that has failed, where zkCli's words do not tell. Constant data. Pure. */

/* Returns one line without its end; rc: one of libzookeeper's, from a server that has answered; command: what was
 * typed. NULL: the error says all there is to say. */
const char *advice_find(int rc, const char *command);

#endif

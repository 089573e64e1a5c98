/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_ARGUMENTS_H
#define SERVER_COMMANDS_ARGUMENTS_H

#include <argp.h>

/* Works like argp_parse. It first cuts the value off each unknown option, because argp would repeat
 * the whole of --password=PW in its message. */
error_t arguments_parse(const struct argp *argp, int argc, char **argv, unsigned flags,
                        void *input);

#endif

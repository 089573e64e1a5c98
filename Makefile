# SPDX-License-Identifier: Apache-2.0
#
# One GNU makefile, no recursion. `make help` lists what it can do.
# VARIANT chooses flags and the folder under build/: rel (default), dev, asan, tsan.
# CFLAGS, CPPFLAGS and LDFLAGS, by the environment too, take the place of rel's own flags, EXTRA_CFLAGS and
# EXTRA_LDFLAGS are added to those of any VARIANT. `make clean' comes first: other flags alone build nothing again.
# Local overrides (CC, EXTRA_CFLAGS ...) go into config.mak, which is not committed.
# A build needs a C compiler and -dev packages: `scripts/deps --list build` has their names.
-include config.mak

# V=1 shows whole commands.
ifneq ($(V),1)
Q := @
say = @echo '  $(1)  $@'
endif

# All cores, unless the caller says otherwise. A make that this one starts has its share of them.
ifeq ($(IS_INNER),)
MAKEFLAGS += --jobs=$(shell nproc) --output-sync=line
endif

comma := ,

# CROSS=aarch64-linux-gnu- builds for another machine, with its -dev packages. char has no sign on some.
CROSS      ?=
OBJCOPY    := $(CROSS)objcopy
AR         := $(CROSS)ar
PKG_CONFIG := $(CROSS)pkg-config
ifneq ($(CROSS),)
CC := $(CROSS)gcc
endif

# Behind a command that fails where a package is missing: says which.
or_missing := || { scripts/deps --missing build; exit 1; }

VARIANT ?= rel
B       := build/$(VARIANT)
PREFIX  ?= /usr/local

# Hardened as Debian's packages are, which `make deb' makes of these very programs.
CFLAGS      ?= -O2 -g -fstack-protector-strong -D_FORTIFY_SOURCE=2
LDFLAGS     ?= -Wl,-z,relro,-z,now
CFLAGS_rel  := $(CPPFLAGS) $(CFLAGS)
LDFLAGS_rel := $(LDFLAGS)
# With the shared runtimes, UBSan ignores log_path, by which the end-to-end tests collect reports.
LDFLAGS_asan := -static-libasan -static-libubsan
CFLAGS_dev  := -O0 -g3
CFLAGS_asan := -O1 -g -fsanitize=address,undefined -fno-sanitize-recover=undefined -fno-omit-frame-pointer
CFLAGS_mutants := -O2 -g -DZAB_MUTANTS -DMOUNT_MUTANTS
CFLAGS_tsan := -O1 -g -fsanitize=thread -fno-omit-frame-pointer
# Of `make fuzz`, with clang.
CFLAGS_fuzz := -O1 -g -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=undefined

WARN := -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wvla -Wpointer-arith \
        -Wwrite-strings -Wformat=2 -Wundef
# Users build with compilers that we have not seen: what those warn of does not stop them. tests/run-all makes
# a warning an error; developers write WERROR := -Werror into config.mak.
WERROR ?=
CPPFLAGS_ALL := -D_GNU_SOURCE -D_FILE_OFFSET_BITS=64 -DFUSE_USE_VERSION=314 -DTHREADED -I.
CFLAGS_ALL   := -std=gnu11 $(CFLAGS_$(VARIANT)) $(WARN) $(WERROR) -pthread -MMD -MP $(EXTRA_CFLAGS)
LDFLAGS_ALL  := $(CFLAGS_$(VARIANT)) $(EXTRA_CFLAGS) $(LDFLAGS_$(VARIANT)) -pthread $(EXTRA_LDFLAGS)

# A program that does not use them yet does not depend on them.
SASL_LIBS   := -Wl,--as-needed -lsasl2 -lgssapi_krb5 -lkrb5 -Wl,--no-as-needed
SERVER_LIBS := -lssl -lcrypto -lz -ldeflate -lmicrohttpd -ljansson -lpcre2-8 $(SASL_LIBS)
# libzookeeper's hash table needs libm in some releases.
HASH_LIBS   := -Wl,--as-needed -lm -Wl,--no-as-needed
FUSE_LIBS    = $(shell $(PKG_CONFIG) --libs fuse3) $(HASH_LIBS)
CLI_LIBS    := -ledit -ljansson -lcrypto $(SASL_LIBS) $(HASH_LIBS)
FUSE_CFLAGS  = $(shell $(PKG_CONFIG) --cflags fuse3)

# ---- modules, lowest first; the pure ones may not touch the world (make lint) -------------------
SERVER_PURE := jute tree core
PURE   := $(SERVER_PURE) mount_core
SHELL_ := store net config control admin tools verify
common_SRC := $(wildcard common/*.c)
$(foreach m,$(SERVER_PURE) $(SHELL_),$(eval $(m)_SRC := $(wildcard server/$(m)/*.c)))
server_SRC := $(filter-out server/main.c,$(wildcard server/*.c))
cli_SRC    := $(filter-out server/cli/main.c,$(wildcard server/cli/*.c))
mount_core_SRC := $(wildcard fusefs/core/*.c fusefs/core/*/*.c)
fusefs_SRC := $(filter-out $(mount_core_SRC),$(wildcard fusefs/*.c fusefs/*/*.c))
mountd_SRC := $(filter-out mountd/main.c,$(wildcard mountd/*.c))
transport_SRC := $(wildcard transport/*.c)
ARCHIVES   := common transport $(PURE) $(SHELL_) server cli fusefs mountd

lib_of  = $(B)/lib/$(1).a
objs_of = $(patsubst %.c,$(B)/obj/%.o,$(1))
SERVER_A := $(foreach m,server $(SHELL_) transport $(SERVER_PURE) common,$(call lib_of,$(m)))
CLI_A    := $(foreach m,cli zookeeper_threads zookeeper transport jute common,$(call lib_of,$(m)))
MOUNT_A  := $(foreach m,mountd fusefs mount_core zookeeper transport jute common,$(call lib_of,$(m)))

PROGRAMS :=
ifneq ($(wildcard server/main.c),)
PROGRAMS += $(B)/bin/zkserver $(B)/bin/zkcli
endif
ifneq ($(wildcard mountd/main.c),)
PROGRAMS += $(B)/bin/zkfs
endif

.PHONY: all
all: $(PROGRAMS) ## build the programs into build/bin (default)
ifeq ($(VARIANT),rel)
all: $(PROGRAMS:$(B)/bin/%=build/bin/%)
build/bin/%: build/rel/bin/%
	@mkdir -p $(@D)
	@ln -f $< $@
endif

$(B)/bin/zkserver: $(B)/obj/server/main.o $(SERVER_A)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $< -Wl,--start-group $(SERVER_A) -Wl,--end-group $(SERVER_LIBS)

$(B)/bin/zkcli: $(B)/obj/server/cli/main.o $(CLI_A)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $< -Wl,--start-group $(CLI_A) -Wl,--end-group $(CLI_LIBS) \
		-lssl $(or_missing)

$(B)/bin/zkfs: $(B)/obj/mountd/main.o $(MOUNT_A)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $< -Wl,--start-group $(MOUNT_A) -Wl,--end-group $(FUSE_LIBS) \
		-lssl -lcrypto $(SASL_LIBS) $(or_missing)

define archive_rule
$(call lib_of,$(1)): $(call objs_of,$($(1)_SRC))
	@mkdir -p $$(@D)
	@rm -f $$@
	@$(AR) rcs $$@ $$^
endef
$(foreach m,$(ARCHIVES),$(eval $(call archive_rule,$(m))))

# Our copy of Debian's client library: transport/transport.c takes the place of its socket. In zkfs, fusefs/zkc/zkc_adaptor.c
# takes that of its threads, which are an archive of their own.
$(call lib_of,zookeeper): Makefile
	@mkdir -p $(@D)
	@$(OBJCOPY) $(foreach f,send recv poll close,--redefine-sym $(f)=transport_$(f)) \
		$$($(CC) -print-file-name=libzookeeper_mt.a) $@ $(or_missing)
	@$(AR) d $@ libzkmt_la-mt_adaptor.o

$(call lib_of,zookeeper_threads): Makefile
	@mkdir -p $(@D)
	@$(OBJCOPY) --redefine-sym poll=transport_poll $$($(CC) -print-file-name=libzookeeper_mt.a) $@ $(or_missing)
	@$(AR) d $@ $$($(AR) t $@ | grep -v mt_adaptor)

# Conversions are checked where numbers decide: in the pure modules.
$(B)/obj/server/jute/%.o $(B)/obj/server/tree/%.o $(B)/obj/server/core/%.o $(B)/obj/fusefs/core/%.o: \
    CFLAGS_ALL += -Wconversion -Wno-sign-conversion
$(B)/obj/fusefs/%.o $(B)/obj/mountd/%.o $(B)/obj/tests/unit/%.o $(B)/obj/bench/passthrough.o: \
    CPPFLAGS_ALL += $(FUSE_CFLAGS)
# cmocka 2 has new names for what version 1 calls assert_in_range.
$(B)/obj/tests/unit/%.o: CFLAGS_ALL += -Wno-deprecated-declarations
ifneq ($(filter asan tsan,$(VARIANT)),)
# The tests' own code is compiled in a tenth of the time then, and hardly slower.
$(B)/obj/tests/unit/%.o: CFLAGS_ALL += -O0
endif

# Written only when it changes, so that what has the version in it is not built again each time.
.PHONY: always
build/version.h: always
	@mkdir -p build
	@scripts/version --header >$@.$$$$ && { cmp -s $@.$$$$ $@ && rm $@.$$$$ || mv $@.$$$$ $@; }

$(B)/obj/%.o: %.c Makefile | build/version.h
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(CPPFLAGS_ALL) $(CFLAGS_ALL) -c -o $@ $< $(or_missing)

# Built into the program as they are.
$(B)/obj/server/admin/page.o: $(wildcard server/admin/page/*)
# Its symbols are an assembler's, which link-time optimization does not see.
$(B)/obj/server/admin/page.o: CFLAGS_ALL += -fno-lto

# ---- try it, install it --------------------------------------------------------------------------
.PHONY: run stop deps install uninstall
run: ## install what is missing, build, mount at MNT=./mnt; ZK=host:2181 mounts that ensemble
	@scripts/deps build run
	@IS_INNER=yes $(MAKE) --no-print-directory -s all
	@MNT='$(MNT)' ZK='$(ZK)' scripts/run

stop: ## unmount MNT=./mnt and end its daemon and server
	@MNT='$(MNT)' scripts/stop

deps: ## install the missing Debian packages for building, running and testing
	@scripts/deps build run test

# mount.zkfs lets `mount -t zkfs` work where mount(8) looks for it, which is in /usr/sbin: PREFIX=/usr.
DEST  := $(DESTDIR)$(PREFIX)
# docs/man/zkfs.8 -> share/man/man8/zkfs.8
PAGES := $(foreach p,$(wildcard docs/man/*.?),$(DEST)/share/man/man$(subst .,,$(suffix $(p)))/$(notdir $(p)))
# What bash completes for our programs: it looks there by the program's name.
COMPLETIONS := $(patsubst %,$(DEST)/share/bash-completion/%,$(wildcard completions/*))
install: all ## install programs, manual pages and bash completions; DESTDIR= PREFIX=/usr/local
	install -d $(DEST)/bin $(DEST)/sbin
	install -t $(DEST)/bin $(PROGRAMS)
	ln -sf ../bin/zkfs $(DEST)/sbin/mount.zkfs
	for page in $(PAGES); do install -D -m 644 docs/man/$${page##*/} $$page; done
	for file in $(COMPLETIONS); do install -D -m 644 completions/$${file##*/} $$file; done

# Folders that a system has anyway stay.
uninstall: ## remove what install has put there
	rm -f $(PROGRAMS:$(B)/%=$(DEST)/%) $(DEST)/sbin/mount.zkfs $(PAGES) $(COMPLETIONS)
	-@rmdir --ignore-fail-on-non-empty $(sort $(dir $(PAGES) $(COMPLETIONS))) \
		$(DEST)/share/bash-completion 2>/dev/null

.PHONY: deb check-packages check-arm64
deb: ## install what is missing, build, make the Debian packages zkserver, zkfs and zkcli in build/deb
	@scripts/deps build packages
	@IS_INNER=yes $(MAKE) --no-print-directory all
	+$(Q)scripts/make-deb

check-packages: $(if $(DEBIAN),,deb) ## install, use and remove the packages in a fresh Debian system; DEBIAN=trixie makes them there, OVER=v0.1.0 installs them over that release
	@scripts/deps packages
	$(Q)tests/packages/run $(if $(OVER),--over $(OVER)) $(DEBIAN)

check-arm64: ## build for arm64 in a fresh Debian system, and run the unit tests there by qemu
	@scripts/deps packages
	$(Q)tests/packages/arm64

# ---- unit tests and fuzz regression -------------------------------------------------------------
UNIT_TESTS := $(patsubst tests/unit/%.c,$(B)/unit/%,$(sort $(shell find tests/unit -name "*.c" 2>/dev/null)))
ifeq ($(VARIANT),tsan)
# These damage each byte in turn, which is slow there, and have one thread.
UNIT_TESTS := $(filter-out %/test_txnlog_reader %/test_snapshot,$(UNIT_TESTS))
endif
TESTLIB_O  := $(call objs_of,$(wildcard tests/lib/*.c))
ALL_A      := $(foreach m,$(ARCHIVES) zookeeper,$(call lib_of,$(m)))

$(B)/unit/%: $(B)/obj/tests/unit/%.o $(TESTLIB_O) $(ALL_A)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $< $(TESTLIB_O) -Wl,--start-group $(ALL_A) -Wl,--end-group \
		-lcmocka $(FUSE_LIBS) $(CLI_LIBS) $(SERVER_LIBS)

.PHONY: unit
unit: $(UNIT_TESTS) ## build and run the unit tests of this VARIANT
	@tests/run-unit $(UNIT_TESTS)

# Each target replays its corpus without a fuzzer; an abort of the target fails the build. In VARIANT=fuzz
# libFuzzer brings the main function.
FUZZERS := $(patsubst tests/fuzz/%.c,$(B)/fuzz/%,$(wildcard tests/fuzz/fuzz_*.c))
FUZZ_MAIN := $(if $(filter fuzz,$(VARIANT)),,$(B)/obj/tests/fuzz/main.o)

$(B)/fuzz/%: $(B)/obj/tests/fuzz/%.o $(FUZZ_MAIN) $(TESTLIB_O) $(ALL_A)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) $(if $(FUZZ_MAIN),,-fsanitize=fuzzer) -o $@ $(filter %.o,$^) \
		-Wl,--start-group $(ALL_A) -Wl,--end-group $(FUSE_LIBS) $(CLI_LIBS) $(SERVER_LIBS)

.PHONY: fuzz-replay fuzz
fuzz-replay: $(FUZZERS) ## replay the fuzzers' corpora in this VARIANT
	$(Q)set -e; for f in $(FUZZERS); do $$f tests/fuzz/corpus/$${f##*/fuzz_}/*; done
	@echo "corpora: $(words $(FUZZERS)) passed, 0 failed"

FUZZ         ?= $(FUZZERS:$(B)/fuzz/fuzz_%=%)
FUZZ_SECONDS ?= 60
# Without the bookkeeping that those zeros switch off twice as many inputs are tried.
fuzz: ## fuzz each target, or FUZZ='config tls', for FUZZ_SECONDS=60 with clang's libFuzzer
	@IS_INNER=yes $(MAKE) --no-print-directory VARIANT=fuzz CC=clang $(FUZZ:%=build/fuzz/fuzz/fuzz_%)
	@set -e; for target in $(FUZZ); do \
		mkdir -p build/fuzz/found/$$target; \
		build/fuzz/fuzz/fuzz_$$target -max_total_time=$(FUZZ_SECONDS) -timeout=10 \
			-entropic=0 -reduce_inputs=0 -artifact_prefix=build/fuzz/$$target- \
			build/fuzz/found/$$target tests/fuzz/corpus/$$target; \
	done

# ---- simulator -----------------------------------------------------------------------------------
SIM_O := $(call objs_of,$(wildcard tests/sim/*.c))
SEEDS ?= 1000
FIRST ?= 1
JOBS  ?= 2

$(B)/bin/sim: $(SIM_O) $(TESTLIB_O) $(SERVER_A)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $(SIM_O) $(TESTLIB_O) -Wl,--start-group $(SERVER_A) -Wl,--end-group \
		$(SERVER_LIBS)

.PHONY: sim sim-checkers sim-check sim-mutants sim-builds
sim sim-check: export SIM_COMMIT = $(shell git describe --always --dirty 2>/dev/null)
sim-checkers: $(B)/bin/sim
	@$< -c

sim-check: $(B)/bin/sim sim-checkers
	@$< -j $(JOBS) 1 200

sim: $(B)/bin/sim ## simulate ensembles: SEEDS=1000 runs from seed FIRST=1 on; V=1 shows every step
	@$< $(if $(filter 1,$(V)),-v) $(if $(STORY),-s $(STORY)) -j $(JOBS) $(FIRST) $(SEEDS)

sim-builds: $(B)/bin/sim ## the simulator takes the same steps under the address sanitizer
	@IS_INNER=yes $(MAKE) --no-print-directory VARIANT=asan build/asan/bin/sim
	@tests/sim/compare-builds $(B)/bin/sim build/asan/bin/sim

MUTANTS ?= D1 D3 D4 D5 E1 E2 E3 E5 E6 E8 H2 H3 R1 S1 S2 S3 S4 S5 S6 S8 S10 S11 S12 S13 L6 W1 W2 W3 W4 W5 W6 W8 W11 F1 F2 F8 I1 SYNC
MOUNT_MUTANTS ?= ATTR BORN CHILD COUNTED CREATED DOUBT EVENT FAILED GONE GRANTED LOCKED LOOK LOST MOVED NAMES NEWS \
	OWN PASS PID RENEW SESSION SIGNAL TREE TURN TWICE UNWATCH VERSION WATCH
sim-mutants: ## plant each of the bugs MUTANTS="E1 E2 ..." and MOUNT_MUTANTS="LOST ..." in a build of its own: the simulators must find it
	@IS_INNER=yes $(MAKE) --no-print-directory VARIANT=mutants build/mutants/bin/sim build/mutants/bin/simfs
	@tests/sim/run-mutants build/mutants/bin $(MUTANTS) -- $(MOUNT_MUTANTS)

# The mount's simulator: fibers take the place of threads, and a model of the kernel that of libfuse's notices.
SIMFS_O := $(call objs_of,$(wildcard tests/simfs/*.c))
SIMFS_WRAPPED := $(addprefix pthread_,create join mutex_lock mutex_unlock cond_wait cond_timedwait cond_signal \
	cond_broadcast) $(addprefix fuse_lowlevel_notify_,inval_inode inval_entry delete poll) \
	fuse_req_interrupt_func geteuid getrandom read write
$(SIMFS_O): CPPFLAGS_ALL += $(FUSE_CFLAGS)

$(B)/bin/simfs: $(SIMFS_O) $(MOUNT_A)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $(SIMFS_O) $(addprefix -Wl$(comma)--wrap=,$(SIMFS_WRAPPED)) \
		-Wl,--start-group $(MOUNT_A) -Wl,--end-group $(FUSE_LIBS) -lssl -lcrypto $(SASL_LIBS)

.PHONY: sim-mount sim-mount-check
sim-mount-check: $(B)/bin/simfs
	@$< -j $(JOBS) 1 1000

sim-mount: $(B)/bin/simfs ## simulate mounts: SEEDS=1000 runs from seed FIRST=1 on; V=1 shows every step
	@$< $(if $(filter 1,$(V)),-v) -j $(JOBS) $(FIRST) $(SEEDS)

.PHONY: check
check: all unit sim-check sim-mount-check fuzz-replay lint-arrows ## fast tests, under a minute

# ---- end to end -----------------------------------------------------------------------------------
# Debian's own python3: its kazoo and pytest are what scripts/deps installs. A + keeps make from holding
# back what a long run prints.
PYTEST := /usr/bin/python3 -m pytest -c tests/e2e/pytest.ini

.PHONY: e2e-programs e2e test check-ci check-release bench soak
e2e-programs: all $(B)/bin/zkfs-faults $(B)/bin/zkworker
ifeq ($(VARIANT),rel)
e2e-programs: build/bin/zkfs-faults
endif

SUITE ?= $(if $(F)$(T),,quick)
e2e: export ZKFS_BIN ?= $(B)/bin
e2e: e2e-programs $(if $(STALLS),build/stalls.so) ## end-to-end tests of this VARIANT: SUITE=quick, F=file or directory, T=pytest -k expression
	@$(if $(filter rel,$(VARIANT)),,IS_INNER=yes $(MAKE) --no-print-directory -s VARIANT=rel e2e-programs)
	+@$(if $(STALLS),LD_PRELOAD='$(CURDIR)/build/stalls.so') $(PYTEST) $(SUITE:%=--suite=%) $(if $(T),-k '$(T)') tests/e2e/$(F)

build/stalls.so: tests/e2e/faults/stalls.c common/prng.h
	$(call say,CC)
	$(Q)$(CC) -D_GNU_SOURCE -I. -O2 -shared -fPIC -o $@ $<

# A client of the fault tests.
$(B)/bin/zkworker: $(B)/obj/tests/e2e/clients/zkworker.o
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $< -lzookeeper_mt

# zkfs, whose allocations a test can make fail, and whose threads it can hold up.
$(B)/bin/zkfs-faults: $(B)/obj/mountd/main.o $(B)/obj/tests/lib/alloc_fault.o $(B)/obj/tests/e2e/pauses.o $(MOUNT_A)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $(filter %.o,$^) -Wl,--start-group $(MOUNT_A) -Wl,--end-group \
		-Wl,--wrap=pthread_mutex_lock,--wrap=pthread_mutex_unlock,--wrap=writev $(FUSE_LIBS) -lssl -lcrypto $(SASL_LIBS)

test: ## install what is missing, build, run the tests that a person waits for
	@scripts/deps build run test
	+@tests/run-all test $(STEPS)

check-ci: ## what .ci/run adds to make test: sanitizers, linters, a set of tests with Apache's server
	@scripts/deps build run test lint programs
	+@tests/run-all ci $(STEPS)

check-release: ## upgrades, the full Apache matrix, other clients, packages, mutants, long seed runs; STEPS='upgrade packages' selects
	@scripts/deps
	+@tests/run-all release $(STEPS)

SOAK_MINUTES ?= 60
YEAR_STEPS ?= 26
soak: all $(B)/bin/zkworker ## all that operators do, under clients; then SOAK_MINUTES=60 in which nothing may grow
	+@/usr/bin/python3 tests/soak/year.py --steps $(YEAR_STEPS)
	+@/usr/bin/python3 tests/soak/soak.py --minutes $(SOAK_MINUTES)

BENCH_PROGRAMS := $(foreach p,zkload zkfanout baresender zkchurn fsload rawload barecall passthrough,$(B)/bin/$(p))
# What is published comes from `make bench OUT=bench` on a machine that does nothing else.
OUT ?= build/bench
bench: all $(BENCH_PROGRAMS) ## measure server and mount beside Apache's server; PARTS='server mounts' a selection
	@scripts/deps run test bench
	+@/usr/bin/python3 bench/bench.py --out '$(OUT)' $(PARTS)

.PHONY: bench-compare
bench-compare: all $(BENCH_PROGRAMS) ## measure this build beside the one in BEFORE=folder/build/bin; PARTS='mounts lists' a selection, ROUNDS=9
	@scripts/deps run test bench
	+@/usr/bin/python3 bench/compare.py $(if $(BEFORE),'$(BEFORE)') $(if $(ROUNDS),--rounds $(ROUNDS)) $(PARTS)

$(foreach p,zkload zkfanout baresender zkchurn barecall,$(B)/bin/$(p)): $(B)/bin/%: $(B)/obj/bench/%.o \
        $(B)/obj/bench/load_conn.o $(B)/obj/bench/latency.o $(call lib_of,common)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $^

$(B)/bin/fsload $(B)/bin/rawload $(B)/bin/passthrough: $(B)/bin/%: $(B)/obj/bench/%.o $(B)/obj/bench/latency.o
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $^ $(FUSE_LIBS) -lzookeeper_mt

.PHONY: bench-store
bench-store: $(B)/bin/store_bench ## measure log replay and snapshots of 1,000,000 nodes
	$(Q)dir=$$(mktemp -d) && $< $$dir; rc=$$?; rm -rf $$dir; exit $$rc

$(B)/bin/store_bench: $(B)/obj/bench/store_bench.o $(SERVER_A)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) $(LDFLAGS_ALL) -o $@ $< -Wl,--start-group $(SERVER_A) -Wl,--end-group $(SERVER_LIBS)

# ---- lint -----------------------------------------------------------------------------------------
.PHONY: lint lint-arrows
lint-arrows: all
	@tests/lint-arrows $(foreach m,$(PURE),$(call lib_of,$(m)))

lint: lint-arrows ## include arrows, purity of the core, clang-tidy, gcc's analyzer, cppcheck, shellcheck
	@tests/lint

# ---- help -------------------------------------------------------------------------------------------
.PHONY: help clean
help: ## this list
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):[^#]*## /\1\t/' | expand -t 14

clean: ## remove build/
	rm -rf build

# Objects of the tests are kept: make would drop them as intermediate files.
.SECONDARY:

-include $(shell find $(B)/obj -name '*.d' 2>/dev/null)

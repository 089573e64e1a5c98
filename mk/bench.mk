# SPDX-License-Identifier: Apache-2.0
#
# Benchmarks (docs/capacity.md).

.PHONY: bench
BENCH_PROGRAMS := $(foreach p,zkload zkfanout baresender zkchurn fsload rawload barecall passthrough,$(B)/bin/$(p))
# The published figures come from `make bench OUT=bench`.
OUT ?= build/bench
bench: all $(BENCH_PROGRAMS) ## measure server and mount beside Apache's server; PARTS='server mounts' selects, BUSY=1 accepts a busy machine
	@scripts/check-machine tools java maven
	@scripts/deps run test bench
	+@/usr/bin/python3 bench/bench.py --out '$(OUT)' $(if $(BUSY),--busy) $(PARTS)

.PHONY: bench-compare
bench-compare: all $(BENCH_PROGRAMS) ## measure this build beside the one in BEFORE=folder/build/bin; PARTS='mounts lists' a selection, ROUNDS=9
	@scripts/deps run test bench
	+@/usr/bin/python3 bench/compare.py $(if $(BEFORE),'$(BEFORE)') $(if $(ROUNDS),--rounds $(ROUNDS)) $(PARTS)

$(foreach p,zkload zkfanout baresender zkchurn barecall,$(B)/bin/$(p)): $(B)/bin/%: $(B)/obj/bench/%.o \
        $(B)/obj/bench/load_conn.o $(B)/obj/bench/latency.o $(call libs_of,common)

$(B)/bin/fsload $(B)/bin/rawload $(B)/bin/passthrough: $(B)/bin/%: $(B)/obj/bench/%.o $(B)/obj/bench/latency.o
$(B)/bin/fsload $(B)/bin/rawload $(B)/bin/passthrough: LIBS = $(MOUNT_LIBS) -lzookeeper_mt
$(B)/obj/bench/passthrough.o: CPPFLAGS_ALL += $(FUSE_CFLAGS)

.PHONY: bench-store
bench-store: $(B)/bin/store_bench ## measure log replay and snapshots of 1,000,000 nodes
	$(Q)dir=$$(mktemp -d) && $< $$dir; rc=$$?; rm -rf $$dir; exit $$rc

$(B)/bin/store_bench: $(B)/obj/bench/store_bench.o $(SERVER_A)
$(B)/bin/store_bench: LIBS = $(SERVER_LIBS)

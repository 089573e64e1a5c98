# SPDX-License-Identifier: Apache-2.0
#
# Debian's static libzookeeper_mt, relinked for client/libzookeeper/.
ZOOKEEPER_A = $$($(CC) -print-file-name=libzookeeper_mt.a)

# The library without its threading module. Its socket calls go to client/libzookeeper/transport.c.
$(call libs_of,zookeeper): mk/libzookeeper.mk
	@mkdir -p $(@D)
	@$(OBJCOPY) $(foreach f,send recv poll close,--redefine-sym $(f)=transport_$(f)) $(ZOOKEEPER_A) $@ $(or_missing)
	@$(AR) d $@ libzkmt_la-mt_adaptor.o

# The threading module, for zkcli; zkfs has client/libzookeeper/zkc_adaptor.c instead. Both define the same symbols,
# so this one is an object file, which the linker prefers to any archive.
$(B)/obj/zookeeper_threads.o: mk/libzookeeper.mk
	@mkdir -p $(@D)
	@$(AR) p $(ZOOKEEPER_A) libzkmt_la-mt_adaptor.o >$@.tmp $(or_missing)
	@$(OBJCOPY) --redefine-sym poll=transport_poll $@.tmp $@ && rm $@.tmp

# SPDX-License-Identifier: Apache-2.0
#
# Our copy of Debian's client library: client/libzookeeper/transport.c takes the place of its socket. In zkfs, client/libzookeeper/zkc_adaptor.c
# takes that of its threads, which are an archive of their own.
$(call libs_of,zookeeper): mk/libzookeeper.mk
	@mkdir -p $(@D)
	@$(OBJCOPY) $(foreach f,send recv poll close,--redefine-sym $(f)=transport_$(f)) \
		$$($(CC) -print-file-name=libzookeeper_mt.a) $@ $(or_missing)
	@$(AR) d $@ libzkmt_la-mt_adaptor.o

$(call libs_of,zookeeper_threads): mk/libzookeeper.mk
	@mkdir -p $(@D)
	@$(OBJCOPY) --redefine-sym poll=transport_poll $$($(CC) -print-file-name=libzookeeper_mt.a) $@ $(or_missing)
	@$(AR) d $@ $$($(AR) t $@ | grep -v mt_adaptor)

// SPDX-License-Identifier: Apache-2.0
import jakarta.servlet.DispatcherType;
import java.util.EnumSet;
import java.util.List;
import org.apache.solr.servlet.*;
import org.eclipse.jetty.ee10.servlet.ServletContextHandler;
import org.eclipse.jetty.http2.server.HTTP2CServerConnectionFactory;
import org.eclipse.jetty.server.*;

/** One SolrCloud node, with the servlet and filters of Solr's web.xml. It is configured by Solr's system properties. */
public class SolrNode {
    void main() throws Exception {
        var solr = new ServletContextHandler("/solr");
        solr.addEventListener(new CoreContainerProvider());
        for (var filter : List.of(RequiredSolrRequestFilter.class, RateLimitFilter.class, TracingFilter.class, AuthenticationFilter.class)) {
            solr.addFilter(filter, "/*", EnumSet.of(DispatcherType.REQUEST));
        }
        solr.addServlet(SolrServlet.class, "/*");
        var server = new Server();
        var connector = new ServerConnector(server, new HttpConnectionFactory(), new HTTP2CServerConnectionFactory());
        connector.setHost("127.0.0.1");
        connector.setPort(Integer.getInteger("solr.port.listen"));
        server.addConnector(connector);
        server.setHandler(solr);
        server.start();
        server.join();
    }
}

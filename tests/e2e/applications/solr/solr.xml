<solr>
  <solrcloud>
    <str name="host">127.0.0.1</str>
    <int name="hostPort">${solr.port.listen}</int>
    <int name="zkClientTimeout">${zkClientTimeout:30000}</int>
  </solrcloud>
  <metrics enabled="false"/>
</solr>

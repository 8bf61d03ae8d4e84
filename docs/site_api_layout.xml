<!-- The tabs of the API reference on the site: Doxygen's own, after a link to the manual. -->
<doxygenlayout version="1.0">
  <navindex>
    <tab type="user" url="../docs/reference/api.html" title="Manual"/>
    <tab type="namespaces">
      <tab type="namespacelist"/>
      <tab type="namespacemembers"/>
    </tab>
    <tab type="concepts"/>
    <tab type="classes">
      <tab type="classlist"/>
      <tab type="classindex"/>
      <tab type="hierarchy"/>
      <tab type="classmembers"/>
    </tab>
    <tab type="files">
      <tab type="filelist"/>
      <tab type="globals"/>
    </tab>
  </navindex>
</doxygenlayout>

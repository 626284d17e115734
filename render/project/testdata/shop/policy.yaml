policies:
- name: owned
  match: {kinds: [ConfigMap]}
  rule: object.metadata.labels.team != ""
  message: a team is required

local writ = import 'writ.libsonnet';
{
  web: writ.app('web', {
    image: 'web:1',
    allPorts: true,
    aliases: ['origin'],
    ports: { http: { port: 80, public: true, nodePort: 30000, appProtocol: 'http' } },
    mounts: { www: { path: '/www', emptyDir: {}, populate: true } },
    container: { imagePullPolicy: 'Never' },
  }),
}
